import APIClient
import Manifests
import OfflineValidation
import Wire

/// The patch of a client-side apply. It sets what a file has, and removes what only the last applied file had.
///
/// - Source: `CreateThreeWayMergePatch` in k8s.io/apimachinery, `util/strategicpatch` and `util/jsonmergepatch`.
struct ThreeWayPatch {
    /// Nil for a custom kind, which has only JSON merge patches.
    private let root: MessageType?

    init(for identity: ObjectIdentity) {
        // On other servers, Martlet's kinds are custom ones. A custom kind can also have a name such as Table or Status.
        let isCustom: Bool = identity.isCustom || identity.group.hasSuffix(".martlet.dev")
        root = isCustom ? nil : Schema.kind(identity.apiVersion, identity.kind)
    }

    /// Returns nil if there is nothing to change.
    func patch(from last: ValueMap, to wanted: ValueMap, of current: ValueMap) -> Patch? {
        let changes: ValueMap = changes(last, wanted, current, root, retainsKeys: false)
        return changes.isEmpty ? nil : Patch(root == nil ? .merge : .strategic, body: Value.map(changes).json)
    }

    /// - Parameter retainsKeys: Whether the fields exclude each other, so that those of other managers go too.
    private func changes(
        _ last: ValueMap, _ wanted: ValueMap, _ current: ValueMap, _ type: MessageType?, retainsKeys: Bool
    ) -> ValueMap {
        var patch = ValueMap()
        for entry in last.entries where wanted[entry.key] == nil { patch[entry.key] = .null }
        for entry in wanted.entries {
            let key: String = entry.key
            let field = type?.path(to: key)?.field
            switch (entry.value, current[key] ?? .null) {
            case (.null, let there):
                if there != .null, root != nil || last[key] != .null { patch[key] = .null }
            case (.map(let map), .map(let there)) where field?.patchReplaces != true:
                let inner: ValueMap = changes(
                    last[key]?.asMap ?? ValueMap(), map, there, field?.isMap == true ? nil : field?.type,
                    retainsKeys: field?.patchRetainsKeys == true)
                if !inner.isEmpty { patch[key] = .map(inner) }
            case (.list(let items), .list(let there)) where field?.patchMerges == true:
                var former: [Value] = []
                if case .list(let list)? = last[key] { former = list }
                let list = MergedList(name: key, last: former, wanted: items, current: there)
                guard let mergeKey = field?.mergeKey else {
                    list.addValues(to: &patch)
                    continue
                }
                list.addItems(keyedBy: mergeKey, to: &patch) {
                    changes($0, $1, $2, field?.type, retainsKeys: field?.patchRetainsKeys == true)
                }
            case (let value, let there): if value != there { patch[key] = value }
            }
        }
        guard retainsKeys else { return patch }
        let kept: [Value] = wanted.entries.filter { $0.value != .null }.map { .string($0.key) }
        let hasOthers: Bool = current.entries.contains { $0.value != .null && wanted[$0.key] == nil }
        if !kept.isEmpty, hasOthers || !patch.isEmpty { patch["$retainKeys"] = .list(kept) }
        return patch
    }
}

/// The three versions of a list that a strategic merge patch merges.
private struct MergedList {
    let name: String
    let last: [Value]
    let wanted: [Value]
    let current: [Value]

    func addValues(to patch: inout ValueMap) {
        let added: [Value] = wanted.filter { !current.contains($0) }
        let removed: [Value] = last.filter { !wanted.contains($0) }
        if !added.isEmpty { patch[name] = .list(added) }
        if !removed.isEmpty { patch["$deleteFromPrimitiveList/\(name)"] = .list(removed) }
        // As in kubectl, another order alone is no change.
        if !wanted.isEmpty, !added.isEmpty || !removed.isEmpty { patch["$setElementOrder/\(name)"] = .list(wanted) }
    }

    func addItems(
        keyedBy mergeKey: String, to patch: inout ValueMap,
        changes: (_ last: ValueMap, _ wanted: ValueMap, _ current: ValueMap) -> ValueMap
    ) {
        func key(_ item: Value) -> Value { item.asMap?[mergeKey] ?? .null }
        let keys: [Value] = wanted.map(key)
        // The server rejects an item without a key.
        guard !keys.contains(.null) else { return patch[name] = .list(wanted) }
        let named: Set<Value> = Set(keys)
        var lastByKey: [Value: [Value]] = Dictionary(grouping: last.reversed(), by: key)
        var currentByKey: [Value: [Value]] = Dictionary(grouping: current.reversed(), by: key)
        let isAmbiguous: Bool = named.count < keys.count || keys.contains { lastByKey[$0, default: []].count > 1 }
        let removed: [Value] = last.map(key).filter { !named.contains($0) && currentByKey[$0] != nil }
        var items: [Value] = wanted.compactMap { item in
            let former: ValueMap = lastByKey[key(item)]?.popLast()?.asMap ?? ValueMap()
            guard let there = currentByKey[key(item)]?.popLast()?.asMap, let map = item.asMap else { return item }
            var inner: ValueMap = changes(former, map, there)
            guard !inner.isEmpty else { return nil }
            inner[mergeKey] = key(item)
            return .map(inner)
        }
        items += removed.map { .object([mergeKey: $0, "$patch": .string("delete")]) }
        guard !isAmbiguous else {
            // A patch cannot address one of two items with the same key, such as a port for TCP and for UDP.
            guard !items.isEmpty || current.map(key).filter(named.contains) != keys else { return }
            let others: [Value] = current.filter { !named.contains(key($0)) && !removed.contains(key($0)) }
            let replacement: Value = .object(["$patch": .string("replace")])
            return patch[name] = .list(wanted + others + [replacement])
        }
        if !items.isEmpty { patch[name] = .list(items) }
        if !keys.isEmpty, !items.isEmpty || current.map(key) != keys {
            patch["$setElementOrder/\(name)"] = .list(keys.map { .object([mergeKey: $0]) })
        }
    }
}
