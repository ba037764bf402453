/// Merges a list of a strategic merge patch into an object's.
struct ListMerge {
    /// Of the elements.
    let schema: PatchSchema
    /// Nil if the elements are plain values.
    let mergeKey: String?

    /// Opens the elements of the object's list, and spends for merging into them. A patch can name one list many times.
    ///
    /// A message with a plain key stays closed until the patch changes it.
    func opened(_ list: [Value]) throws(PatchError) -> [Value] {
        try PatchError.charge(steps: mergeKey == nil ? list.count : 40 * list.count)
        let opened = list.map { possibleKey(of: $0) == nil ? $0.opened : $0 }
        try charge(for: opened)
        return opened
    }

    /// Spends for hashing the keys of a list several times.
    func charge(for list: [Value]) throws(PatchError) {
        let steps = list.reduce(0) { sum, element in
            switch mergeKey == nil ? element : possibleKey(of: element) {
            case .string(let text)?: sum + 10 + text.utf8.count / 16
            case .int?, nil: sum + 10
            case let other?: sum + 10 + other.json.count
            }
        }
        try PatchError.charge(steps: steps)
    }

    /// Without the plain values that the patch deletes.
    func delete(_ patch: [Value], from original: [Value]) throws(PatchError) -> [Value] {
        if original.isEmpty && patch.isEmpty { return original }
        if try haveMaps([original, patch]) { return try merge(patch, into: original) }
        let deleted = Set(patch)
        return original.filter { !deleted.contains($0) }
    }

    /// Merges elements with the same key, appends others and applies `$patch`. Then orders the elements that the
    /// patch names as it does, and keeps the order of the others.
    ///
    /// - Complexity: O(*n*) in elements, plus the cost of merging them.
    func merge(_ patch: [Value], into original: [Value]) throws(PatchError) -> [Value] {
        if original.isEmpty && patch.isEmpty { return original }
        guard try haveMaps([original, patch]) else {
            var seen: Set<Value> = []
            let both = (original + patch).filter { seen.insert($0).inserted }
            return try arrange(both, named: patch, before: original)
        }
        guard mergeKey != nil else {
            throw .failed("cannot merge lists without merge key for struct")
        }
        let (kept, changes) = try followDirectives(patch, original)
        let merged = try mergeElements(changes, into: kept)
        return try arrange(merged, named: changes, before: kept)
    }

    /// The remaining elements, and those of the patch to merge with them.
    private func followDirectives(
        _ patch: [Value], _ original: [Value]
    ) throws(PatchError) -> (kept: [Value], changes: [Value]) {
        var changes: [Value] = []
        var deleted: Set<Value> = []
        var replaces = false
        for case .map(let map) in patch {
            switch map[PatchDirective.marker] {
            case nil: changes.append(.map(map))
            case .string("delete")?: deleted.insert(try key(of: .map(map)))
            case .string("replace")?: replaces = true
            case .string("merge")?:
                throw .failed("merging lists cannot yet be specified in the patch")
            case let directive?: throw StrategicMergePatch.unknownDirective(directive, map)
            }
        }
        if replaces { return (changes, []) }
        if deleted.isEmpty { return (original, changes) }
        return (original.filter { !deleted.contains(possibleKey(of: $0) ?? .null) }, changes)
    }

    private func mergeElements(
        _ changes: [Value], into original: [Value]
    ) throws(PatchError) -> [Value] {
        var merged = original
        var places = KeyPlaces()
        for (index, element) in original.enumerated() {
            guard let key = possibleKey(of: element), places[key] == nil else { continue }
            places.add(key, at: index)
        }
        for case .map(let change) in changes {
            let key = try key(of: .map(change))
            if let index = places[key], case .map(let there) = merged[index].opened {
                merged[index] = .map(try StrategicMergePatch.merge(change, into: there, schema))
            } else {
                places.add(key, at: merged.count)
                merged.append(.map(change))
            }
        }
        return merged
    }
}

extension ListMerge {
    /// Orders the elements in `names` as it does. The others keep their position in `original`: before the first
    /// named element that followed them.
    func arrange(
        _ elements: [Value], named names: [Value], before original: [Value]
    ) throws(PatchError) -> [Value] {
        let nameKeys = try names.map(key(of:))
        let originalKeys = try original.map(key(of:))
        let keys = try elements.map(key(of:))
        let former = KeyPlaces(originalKeys)
        if keys == originalKeys, former.count == keys.count, nameKeys == keys || former.areAscending(nameKeys) {
            return elements
        }
        let order = KeyPlaces(nameKeys)
        var named: [(place: Int, former: Int?, element: Value)] = []
        var others: [(place: Int, former: Int?, element: Value)] = []
        named.reserveCapacity(names.count)
        for (element, key) in zip(elements, keys) {
            if let place = order[key] {
                named.append((place, former[key], element))
            } else {
                others.append((former[key] ?? .max, former[key], element))
            }
        }
        named.sort { $0.place < $1.place }
        others.sort { $0.place < $1.place }
        var result: [Value] = []
        result.reserveCapacity(elements.count)
        var next = others.startIndex
        for item in named {
            while next < others.endIndex, let there = others[next].former, let here = item.former,
                there < here
            {
                result.append(others[next].element)
                next += 1
            }
            result.append(item.element)
        }
        return result + others[next...].map(\.element)
    }

    /// The identity of an element: a field, or the whole value.
    func key(of element: Value) throws(PatchError) -> Value {
        guard let mergeKey else { return element }
        if let key = possibleKey(of: element) { return key }
        guard case .map(let map) = element else {
            throw .failed("expected a map[string]interface {}, but received a \(element.goType)")
        }
        throw .failed("map: \(map.goText) does not contain declared merge key: \(mergeKey)")
    }

    private func possibleKey(of element: Value) -> Value? {
        guard let mergeKey else { return nil }
        switch element {
        case .map(let map): return map[mergeKey]
        case .message(let message):
            guard let field = message.type.field(mergeKey), field.kind == .string || field.kind == .int32
            else { return nil }
            return message[field.number]
        default: return nil
        }
    }

    /// Whether all elements are maps; false if all are plain values of one type.
    func haveMaps(_ lists: [[Value]]) throws(PatchError) -> Bool {
        guard let first = lists.joined().first else {
            throw .failed("no elements in any of the given slices")
        }
        if lists.allSatisfy({ $0.allSatisfy { $0.asMessage != nil || $0.asMap != nil } }) { return true }
        if case .list = first { throw .inapplicable("lists of lists are not supported") }
        for element in lists.joined() where element.goType != first.goType || element.asMessage != nil {
            throw .failed(
                "list element types are not identical: \(Value.list(lists.map(Value.list)).goText)")
        }
        return false
    }
}

/// The indices of elements by their keys. Most lists are so short that a search costs less than a hash.
private struct KeyPlaces {
    private static let searchedMax = 8

    private var first: [(key: Value, index: Int)] = []
    private var rest: [Value: Int] = [:]

    init() { first.reserveCapacity(Self.searchedMax) }

    /// The first index of each key.
    init(_ keys: [Value]) {
        self.init()
        for index in keys.indices where self[keys[index]] == nil { add(keys[index], at: index) }
    }

    var count: Int { first.count + rest.count }

    /// Whether all keys are known, and in the order of their indices.
    func areAscending(_ keys: [Value]) -> Bool {
        var last = -1
        for key in keys {
            guard let index = self[key], index > last else { return false }
            last = index
        }
        return true
    }

    subscript(key: Value) -> Int? {
        for place in first.indices where first[place].key == key { return first[place].index }
        return rest[key]
    }

    /// The key must be new.
    mutating func add(_ key: Value, at index: Int) {
        if first.count < Self.searchedMax { first.append((key, index)) } else { rest[key] = index }
    }
}
