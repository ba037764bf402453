internal import Wire

/// A value of a custom object, with the value that an update replaces at the same place.
///
/// Errors in an unchanged value are ignored, so that objects from before a stricter schema can be updated. Kubernetes
/// calls this ratcheting.
///
/// - Source: CorrelatedObject in apiserver/pkg/cel/common/equality.go.
final class Correlation {
    private let value: Value
    private let old: Value
    private let node: SchemaNode

    /// Is computed once, although it decides for all items of an atomic list.
    private(set) lazy var isUnchanged: Bool = Correlation.isUnchanged(value, old, node)

    init(_ value: Value, old: Value, _ node: SchemaNode) {
        self.value = value
        self.old = old
        self.node = node
    }

    /// Ignores the order of keyed lists. A field without a schema, or a list item without a key, always counts as changed.
    static func isUnchanged(_ value: Value, _ old: Value?, _ node: SchemaNode?) -> Bool {
        guard let old, let node else { return false }
        switch (value, old) {
        case (.map(let map), .map(let former)):
            return map.count == former.count
                && map.entries.allSatisfy { isUnchanged($0.value, former[$0.key], node.field($0.key)) }
        case (.list(let list), .list(let former)) where node.listType == .map:
            guard list.count == former.count, let items = FormerItems(old, node) else { return false }
            return list.allSatisfy { isUnchanged($0, items.item(like: $0), node.items) }
        default: return value == old
        }
    }
}
