/// A JSON Merge Patch: a partial object, in which null removes a field.
///
/// - Source: RFC 7386.
public struct MergePatch: Sendable {
    public let document: ValueMap

    public init(_ document: ValueMap) { self.document = document }

    /// `target` with the patch's changes.
    public func apply(to target: Value) -> Value { Self.merge(document, into: target) }

    /// The depth is at most that of the patch, which the reader limits.
    private static func merge(_ patch: ValueMap, into target: Value) -> Value {
        var result = ValueMap()
        if case .map(let map) = target.opened { result = map }
        let changes: [(key: String, value: Value?)] = patch.entries.map { entry in
            switch entry.value {
            case .null: (entry.key, nil)
            case .map(let inner): (entry.key, merge(inner, into: result[entry.key] ?? .null))
            default: (entry.key, withoutNulls(entry.value))
            }
        }
        result.update(changes)
        return .map(result)
    }

    /// Unlike RFC 7386, Kubernetes also removes the null members of objects in a list.
    private static func withoutNulls(_ value: Value) -> Value {
        switch value {
        case .list(let items): .list(items.map(withoutNulls))
        case .map(let map): merge(map, into: .null)
        default: value
        }
    }
}
