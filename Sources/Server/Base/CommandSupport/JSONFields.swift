import Wire

/// A JSON object whose fields keep the order in which they were added.
package struct JSONFields {
    private var text = ""

    package init() {}

    package mutating func add(_ name: String, json value: String) {
        text += (text.isEmpty ? "" : ",") + Self.quoted(name) + ":" + value
    }

    package mutating func add(_ name: String, _ value: String) { add(name, json: Self.quoted(value)) }
    package mutating func add(_ name: String, _ value: some BinaryInteger) { add(name, json: "\(value)") }
    package mutating func add(_ name: String, _ value: Bool) { add(name, json: "\(value)") }

    package var object: String { "{\(text)}" }

    package static func list(_ objects: [String]) -> String { "[\(objects.joined(separator: ","))]" }

    package static func quoted(_ text: String) -> String {
        String(decoding: Value.string(text).json, as: UTF8.self)
    }
}
