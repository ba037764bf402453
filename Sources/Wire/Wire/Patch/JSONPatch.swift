/// A JSON Patch: operations that are applied in order, all or none.
///
/// - Source: RFC 6902 as Kubernetes applies it. A map's key need not exist to be replaced, copied (as null) or tested
///   (against null). The whole document can only be tested and replaced.
public struct JSONPatch: Sendable {
    /// One change or test. Pointers are kept as text for error messages.
    enum Operation: Sendable {
        case add(String, Value)
        case remove(String)
        case replace(String, Value)
        case move(from: String, to: String)
        case copy(from: String, to: String)
        case test(String, Value)
        /// An unknown operation, or one that lacks a member. It fails only when it is applied.
        case invalid(String)
    }

    /// Kubernetes rejects patches with more operations.
    public static let operationsMax = 10_000
    /// The total size that all copies of one patch may add.
    static let copiedBytesMax = InputLimits.objectBytesMax

    let operations: [Operation]

    init(_ document: Value, issues: inout [String]) throws(PatchError) {
        guard case .list(let list) = document else {
            throw Self.mismatch(document, "[]handlers.jsonPatchOp")
        }
        guard list.count <= Self.operationsMax else { throw .tooManyOperations(list.count) }
        var operations: [Operation] = []
        operations.reserveCapacity(list.count)
        for (index, element) in list.enumerated() {
            guard case .map(let map) = element else {
                throw Self.mismatch(element, "handlers.jsonPatchOp")
            }
            for entry in map.entries where !Self.members.contains(entry.key) {
                issues.append("json patch unknown field \"[\(index)].\(entry.key)\"")
            }
            operations.append(try Self.operation(map))
        }
        self.operations = operations
    }

    private static let members: Set<String> = ["op", "path", "from", "value"]

    private static func operation(_ map: ValueMap) throws(PatchError) -> Operation {
        let name = try text("op", of: map) ?? "unknown"
        let (path, from) = (try text("path", of: map), try text("from", of: map))
        let value = map["value"] ?? .null
        guard let path else {
            return .invalid("\(name) operation failed to decode path: missing value")
        }
        switch (name, from) {
        case ("add", _): return .add(path, value)
        case ("remove", _): return .remove(path)
        case ("replace", _): return .replace(path, value)
        case ("test", _): return .test(path, value)
        case ("move", let from?): return .move(from: from, to: path)
        case ("copy", let from?): return .copy(from: from, to: path)
        case ("move", nil), ("copy", nil):
            return .invalid("\(name) operation failed to decode from: missing value")
        default: return .invalid("Unexpected kind: \(name)")
        }
    }

    private static func text(_ key: String, of map: ValueMap) throws(PatchError) -> String? {
        switch map[key] {
        case .string(let text)?: return text
        case nil, .null?: return nil
        case let value?:
            throw .malformed(
                "error decoding patch: json: cannot unmarshal \(value.goKind) into Go struct field "
                    + "jsonPatchOp.\(key) of type string")
        }
    }

    private static func mismatch(_ value: Value, _ type: String) -> PatchError {
        .malformed(
            "error decoding patch: json: cannot unmarshal \(value.goKind) into Go value of type "
                + type)
    }
}
