/// Merges an applied configuration into an object. Removes only fields that the configuration sets to null.
///
/// The configuration is passed twice: decoded by the schema, and as JSON, which shows the fields that it sets.
enum Merging {
    /// - Parameters:
    ///   - written: The JSON of `new`.
    /// - Returns: `old` with the fields in `written` replaced by those of `new`.
    static func merge(_ new: Message, written: ValueMap, into old: Message) -> Message {
        var merged = old
        for entry in written.entries {
            guard let path = new.type.path(to: entry.key) else { continue }  // apiVersion, kind, or of a custom kind
            let value = merge(
                new.value(path), written: entry.value, into: old.value(path), path.field.mergeSchema)
            merged.setValue(path, value)
        }
        if let structure = new.type.structure {
            var members = written
            for name in ["apiVersion", "kind", "metadata"] { members[name] = nil }
            merged.content = merge(new.content, written: members, into: old.content, .fields(structure.root))
        }
        return merged
    }

    private static func merge(
        _ new: ValueMap, written: ValueMap, into old: ValueMap, _ members: MergeSchema.Members
    ) -> ValueMap {
        var named: [ValueMap.Entry] = []
        var emptied: Set<String> = []
        for entry in written.entries {
            let value = merge(new[entry.key], written: entry.value, into: old[entry.key], members.schema(of: entry.key))
            if let value {
                named.append(ValueMap.Entry(key: entry.key, value: value))
            } else {
                emptied.insert(entry.key)
            }
        }
        var merged = old
        if !emptied.isEmpty { merged = old.filter { !emptied.contains($0.key) } }
        merged.add(named)
        return merged
    }

    private static func merge(
        _ new: Value?, written: Value, into old: Value?, _ schema: MergeSchema
    ) -> Value? {
        switch (schema.resolved(old, written), written) {
        case (.whole, _), (.free, _): return new
        case (_, .null): return old
        case (.message(let type), .map(let map)):
            guard let old else { return new }
            return .message(merge(new?.asMessage ?? Message(type), written: map, into: old.asMessage ?? Message(type)))
        case (.map(let members), .map(let map)):
            guard let old = old?.asMap else { return new }
            return .map(merge(new?.asMap ?? ValueMap(), written: map, into: old, members))
        case (.list(let keys, let element), .list(let list)): return merge(new, written: list, into: old, keys, element)
        case (.set, .list(let list)): return merge(new, written: list, into: old, [], .whole)
        default: return new
        }
    }

    private static func merge(
        _ new: Value?, written: [Value], into old: Value?, _ keys: [String],
        _ element: MergeSchema.Element
    ) -> Value? {
        guard let there = old?.asList, let added = new?.asList, added.count == written.count else { return new ?? old }
        var items = ItemMerge(
            old: there.map { $0.step(keys, element) }, new: added.map { $0.step(keys, element) })
        return .list(
            items.order().compactMap { pair in
                guard let index = pair.new else { return pair.old.map { there[$0] } }
                return merge(added[index], written: written[index], into: pair.old.map { there[$0] }, element.schema)
            })
    }
}

extension ValueMap {
    /// The entries that `isKept` keeps.
    fileprivate func filter(_ isKept: (Entry) -> Bool) -> ValueMap {
        ValueMap(entries.filter(isKept).map { ($0.key, $0.value) })
    }
}

/// Computes the order of a merged list: items in the configuration have its order, and the others stay after their
/// previous neighbors.
struct ItemMerge {
    private let old: [PathElement]
    private let new: [PathElement]
    /// The index of an item in the old list; nil for a duplicate, which cannot be merged.
    private let places: [PathElement: Int?]
    private let named: Set<PathElement>
    private var merged: Set<PathElement> = []
    /// Indices in `new` of the remaining items that both lists have.
    private var shared: ArraySlice<PathElement>

    init(old: [PathElement], new: [PathElement]) {
        self.old = old
        self.new = new
        var places: [PathElement: Int?] = [:]
        for (index, step) in old.enumerated() { places[step] = .some(places[step] == nil ? index : nil) }
        self.places = places
        named = Set(new)
        shared = new.filter { places[$0] != nil }[...]
    }

    /// The items of the merged list, each with its index in the old list, the new one or both.
    mutating func order() -> [(old: Int?, new: Int?)] {
        var result: [(old: Int?, new: Int?)] = []
        result.reserveCapacity(max(old.count, new.count))
        var (i, j) = (0, 0)
        while i < old.count || j < new.count {
            if i < old.count {
                let step = old[i]
                if j < new.count, step == new[j] {
                    result.append(take(j))
                    shared = shared.dropFirst()
                    i += 1
                    j += 1
                    continue
                }
                let isNamed = named.contains(step)
                if j < new.count, isNamed, let next = shared.first, next != step {
                    i += 1
                    continue
                }
                guard isNamed else {
                    result.append((i, nil))
                    i += 1
                    continue
                }
                if merged.contains(step) { i += 1 }
            }
            if j < new.count {
                result.append(take(j))
                if shared.first == new[j] { shared = shared.dropFirst() }
                j += 1
            }
        }
        return result
    }

    private mutating func take(_ index: Int) -> (old: Int?, new: Int?) {
        merged.insert(new[index])
        return (places[new[index]] ?? nil, index)
    }
}
