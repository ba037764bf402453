/// The fields of an object that a reader asks for: `metadata(name,namespace),spec(nodeName)`.
public struct FieldNames: Equatable, Sendable {
    /// Why a text names no fields.
    public struct Problem: Error, Equatable, CustomStringConvertible {
        public let description: String
    }

    private static let depthMax = 16

    /// The names at this level, with those inside of each. A field without any is read whole.
    let children: [String: FieldNames]

    private init(_ children: [String: FieldNames]) { self.children = children }

    /// - Throws: ``Problem`` if the text is not of the form above.
    public init(parsing text: String) throws(Problem) {
        var rest = text[...]
        self = try Self.read(&rest, depth: 0)
        guard rest.isEmpty else { throw Problem(description: "\"\(text)\" has a bracket that closes nothing") }
    }

    private static func read(_ rest: inout Substring, depth: Int) throws(Problem) -> FieldNames {
        guard depth < depthMax else { throw Problem(description: "fields are nested deeper than \(depthMax)") }
        var children: [String: FieldNames] = [:]
        while true {
            let name = rest.prefix { $0 != "," && $0 != "(" && $0 != ")" }
            guard !name.isEmpty else { throw Problem(description: "a field's name is missing before \"\(rest)\"") }
            rest = rest.dropFirst(name.count)
            var inner = FieldNames([:])
            if rest.first == "(" {
                rest.removeFirst()
                inner = try read(&rest, depth: depth + 1)
                guard rest.popFirst() == ")" else {
                    throw Problem(description: "the fields of \"\(name)\" have no closing bracket")
                }
            }
            children[String(name)] = inner
            guard rest.first == "," else { return FieldNames(children) }
            rest.removeFirst()
        }
    }
}
