import APIErrors
import Wire

/// Converts a JSON list to YAML part by part. The items of a top-level key are not indented, so the sequences of all
/// parts can be concatenated.
struct YAMLListParts: ListParts {
    private var json: JSONListParts
    /// The keys after the items. Nil before the first part.
    private var tail: [UInt8]?

    init(_ json: JSONListParts) { self.json = json }

    var isComplete: Bool { json.isComplete }

    mutating func next() throws(APIError) -> [UInt8] {
        var part = try nextItems()
        if tail == nil {
            let empty = try Self.yaml(of: json.empty())
            if part.isEmpty { return empty }
            guard let line = empty.firstRange(of: Array("\n\(json.itemsKey): []\n".utf8)) else {
                throw .internalError("the list cannot be written as YAML: request JSON")
            }
            part.insert(contentsOf: empty[..<line.lowerBound] + "\n\(json.itemsKey):\n".utf8, at: 0)
            tail = Array(empty[line.upperBound...])
        }
        if isComplete, let tail { part += tail }
        return part
    }

    /// Is empty only at the end of the list.
    private mutating func nextItems() throws(APIError) -> [UInt8] {
        var writer = ByteWriter()
        try json.appendItems(to: &writer)
        let items = writer.array().drop { $0 == UInt8(ascii: ",") }
        return items.isEmpty ? [] : try Self.yaml(of: [UInt8(ascii: "[")] + items + [UInt8(ascii: "]")])
    }

    static func yaml(of json: [UInt8]) throws(APIError) -> [UInt8] {
        var yaml = ByteWriter(capacity: json.count)
        do { try json.withRawSpan { (json) throws(JSONError) in try yaml.append(yaml: json) } } catch {
            throw .internalError("the response cannot be written as YAML: \(error)")
        }
        return yaml.array()
    }
}
