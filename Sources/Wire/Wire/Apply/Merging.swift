/// Merges an applied configuration into an object. Removes only fields that the configuration sets to null.
///
/// The configuration is passed twice: decoded by the schema, and as JSON, which shows the fields that it sets.
/// The parts that it does not change stay those of the object.
struct Merging {
    private enum Outcome {
        case unchanged
        /// Nil removes the value.
        case replaced(Value?)
    }

    /// Where a value is, in the terms of ``WrittenValues``.
    private struct Place {
        let schema: MergeSchema
        let field: Field?
        let isItem: Bool
    }

    /// False for a custom object, which keeps its values as they are written, and below a list that ``WrittenValues``
    /// has compared as a whole.
    private let findsRewritten: Bool
    /// The ``WrittenValues`` among the members of one message, map or list.
    private var rewritten = FieldSet()

    private init(findsRewritten: Bool) { self.findsRewritten = findsRewritten }

    /// - Parameter written: The JSON of `new`.
    /// - Returns: `old` with the fields in `written` replaced by those of `new`, and the ``WrittenValues``.
    static func merge(_ new: Message, written: ValueMap, into old: Message) -> (object: Message, rewritten: FieldSet) {
        var merging = Merging(findsRewritten: !new.type.isCustom)
        var merged = merging.fields(new, written, old) ?? old
        if let structure = new.type.structure {
            var members = written
            for name in ["apiVersion", "kind", "metadata"] { members[name] = nil }
            if let content = merging.entries(new.content, members, old.content, .fields(structure.root), nil) {
                merged.content = content
            }
        }
        merging.rewritten.sort()
        return (merged, merging.rewritten)
    }

    /// Returns nil if nothing changes.
    private mutating func fields(_ new: Message, _ written: ValueMap, _ old: Message) -> Message? {
        let type = new.type
        var merged: Message?
        for entry in written.entries {
            guard let path = type.path(to: entry.key) else { continue }  // apiVersion, kind, or of a custom kind
            let field = path.field
            // A value without messages that is written as it is stored.
            if field.kind != .message, field.isScalar || entry.value.isCollection && !entry.value.isZero,
                path.via.isEmpty, old.holds(entry.value, at: field.number)
            {
                continue
            }
            let place = Place(schema: field.mergeSchema, field: field, isItem: false)
            if case .replaced(let value) = merge(new.value(path), entry.value, old.value(path), place, field.step) {
                if merged == nil { merged = old }
                merged?.setValue(path, value)
            }
        }
        return merged
    }

    /// Returns nil if nothing changes.
    private mutating func entries(
        _ new: ValueMap, _ written: ValueMap, _ old: ValueMap, _ members: MergeSchema.Members, _ field: Field?
    ) -> ValueMap? {
        var changes: [(key: String, value: Value?)] = []
        for entry in written.entries {
            let there = old[entry.key]
            if !entry.value.isCollection, there?.isIdentical(to: entry.value) == true { continue }
            let place = Place(schema: members.schema(of: entry.key), field: field, isItem: true)
            if case .replaced(let value) = merge(
                new[entry.key], entry.value, there, place, PathElement(field: entry.key))
            {
                changes.append((entry.key, value))
            }
        }
        guard !changes.isEmpty else { return nil }
        var merged = old
        merged.update(changes)
        return merged
    }

    /// Merges lists that have the same items in the same order. Returns nil if nothing changes.
    private mutating func items(
        _ new: [Value], _ written: [Value], _ old: [Value], _ keys: [String], _ element: MergeSchema.Element,
        _ field: Field?
    ) -> [Value]? {
        let place = Place(schema: element.schema, field: field, isItem: true)
        var merged: [Value]?
        for index in old.indices {
            let outcome = merge(new[index], written[index], old[index], place, written[index].step(keys, element))
            guard case .replaced(let item?) = outcome else { continue }
            if merged == nil { merged = old }
            merged?[index] = item
        }
        return merged
    }

    private mutating func merge(
        _ new: Value?, _ written: Value, _ old: Value?, _ place: Place, _ step: @autoclosure () -> PathElement
    ) -> Outcome {
        var inner = Merging(findsRewritten: findsRewritten)
        guard let old, let outcome = inner.parts(new, written, old, place) else {
            if findsRewritten {
                WrittenValues.compare(
                    place.isItem ? old : old ?? place.field?.valueIfAbsent, written, place.schema, place.field, step(),
                    isItem: place.isItem, &rewritten)
            }
            let value = Self.replacement(new, written, old, place.schema)
            if let old, let value, value.isIdentical(to: old) { return .unchanged }
            return .replaced(value)
        }
        if !inner.rewritten.isEmpty {
            inner.rewritten.sort()
            rewritten.append(step(), isMember: false, inner.rewritten)
        }
        return outcome
    }

    /// Merges a value part by part. Returns nil if its parts do not correspond to those of the stored value.
    private mutating func parts(_ new: Value?, _ written: Value, _ old: Value, _ place: Place) -> Outcome? {
        switch place.schema.resolved(old, written) {
        case .message(let type):
            guard case .map(let written) = written, case .message(let old) = old else { return nil }
            return fields(new?.asMessage ?? Message(type), written, old).map { .replaced(.message($0)) } ?? .unchanged
        case .map(let members):
            guard case .map(let written) = written, case .map(let old) = old else { return nil }
            let merged = entries(new?.asMap ?? ValueMap(), written, old, members, place.field)
            return merged.map { .replaced(.map($0)) } ?? .unchanged
        case .list(let keys, let element):
            guard case .list(let written) = written, case .list(let old) = old, case .list(let new)? = new,
                new.count == written.count, old.count == written.count,
                old.indices.allSatisfy({ written[$0].hasSameKeys(as: old[$0], keys, element) })
            else { return nil }
            return items(new, written, old, keys, element, place.field).map { .replaced(.list($0)) } ?? .unchanged
        case .whole, .free, .set: return written.isIdentical(to: old) ? .unchanged : nil
        }
    }

    private static func replacement(_ new: Value?, _ written: Value, _ old: Value?, _ schema: MergeSchema) -> Value? {
        switch (schema.resolved(old, written), written) {
        case (.whole, _), (.free, _): new
        case (_, .null): new == .null && old?.isZero ?? true ? new : old
        case (.list(let keys, let element), .list(let list)): rearranged(new, list, old, keys, element)
        case (.set, .list(let list)): rearranged(new, list, old, [], .whole)
        default: new
        }
    }

    /// Merges lists whose items or orders differ.
    private static func rearranged(
        _ new: Value?, _ written: [Value], _ old: Value?, _ keys: [String], _ element: MergeSchema.Element
    ) -> Value? {
        guard let there = old?.asList, let added = new?.asList, added.count == written.count else { return new ?? old }
        let steps = added.map { $0.step(keys, element) }
        var items = ItemMerge(old: there.map { $0.step(keys, element) }, new: steps)
        var merging = Merging(findsRewritten: false)
        let place = Place(schema: element.schema, field: nil, isItem: true)
        return .list(
            items.order().compactMap { pair in
                let item = pair.old.map { there[$0] }
                guard let index = pair.new,
                    case .replaced(let value) = merging.merge(added[index], written[index], item, place, steps[index])
                else { return item }
                return value
            })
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
