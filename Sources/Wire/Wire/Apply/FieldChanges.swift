/// The fields that differ between two states of an object.
public struct FieldChanges: Equatable, Sendable {
    /// Fields that are new or have changed.
    public internal(set) var changed = FieldSet()
    /// Fields that were removed.
    public internal(set) var removed = FieldSet()

    init() {}

    /// - Parameter old: Nil if the object is created.
    /// - Complexity: O(size of the parts that they do not share).
    public init(from old: Message?, to new: Message) {
        compare(old ?? Message(new.type), new)
        sort()
    }

    /// Excludes fields that the write cannot change, with everything below them.
    public mutating func ignore(_ fields: FieldSet) {
        guard !fields.isEmpty else { return }
        changed.subtractSubtrees(fields)
        removed.subtractSubtrees(fields)
    }

    private mutating func sort() {
        changed.sort()
        removed.sort()
    }

    /// Compares the fields of two states of one message.
    private mutating func compare(_ old: Message, _ new: Message) {
        for number in ChangedPaths(from: old, to: new).fields {
            guard let field = new.type.field(number) else { continue }
            let (was, now) = (old[number], new[number])
            if field.isInline, let type = field.type {
                compare(was?.asMessage ?? Message(type), now?.asMessage ?? Message(type))
            } else if field.kind == .content, let structure = new.type.structure {
                compare(was?.asMap ?? ValueMap(), now?.asMap ?? ValueMap(), .fields(structure.root))
            } else if was != nil, now != nil {
                add(was, now, field.mergeSchema, field.step)
            } else {
                compare(was ?? field.valueIfAbsent, now ?? field.valueIfAbsent, field.mergeSchema, field.step)
            }
        }
    }

    /// Adds the fields of a message that is new or was removed, including those that JSON always has.
    private mutating func compare(_ message: Message, isNew: Bool) {
        let message = message.listed
        for number in message.fieldNumbers.union(message.type.alwaysWritten) {
            guard let field = message.type.field(number) else { continue }
            let value = message[number]
            if field.isInline, let type = field.type {
                compare(value?.asMessage ?? Message(type), isNew: isNew)
            } else if let value = value ?? field.valueIfAbsent {
                compare(isNew ? nil : value, isNew ? value : nil, field.mergeSchema, field.step)
            }
        }
    }

    /// Compares two states of a value; nil if absent in JSON. Most are equal and need no further work.
    private mutating func compare(_ old: Value?, _ new: Value?, _ schema: MergeSchema, _ step: PathElement) {
        if let old, let new, old == new { return }
        add(old, new, schema, step)
    }

    /// Adds the changes of a value whose states differ.
    private mutating func add(_ old: Value?, _ new: Value?, _ schema: MergeSchema, _ step: PathElement) {
        var inner = FieldChanges()
        switch schema.resolved(old, new) {
        case .whole, .free:
            if let old, let new, old.equals(json: new) { return }
            if case .free = schema {
                // A value without a schema may turn into a map, or cease to be one.
                inner.compare(old?.asMap ?? ValueMap(), new?.asMap ?? ValueMap(), .all(.free))
                inner.sort()
            }
            changed.append(step, isMember: new != nil, inner.changed)
            removed.append(step, isMember: new == nil, inner.removed)
            return
        case .message(let type):
            switch (old, new) {
            case (nil, let new?): inner.compare(new.asMessage ?? Message(type), isNew: true)
            case (let old?, nil): inner.compare(old.asMessage ?? Message(type), isNew: false)
            default: inner.compare(old?.asMessage ?? Message(type), new?.asMessage ?? Message(type))
            }
        case .map(let members): inner.compare(old?.asMap ?? ValueMap(), new?.asMap ?? ValueMap(), members)
        case .list(let keys, let element): inner.compare(old?.asList ?? [], new?.asList ?? [], keys, element)
        case .set: inner.compare(old?.asList ?? [], new?.asList ?? [], [], .whole)
        }
        inner.sort()
        // Null and an empty list or map differ in no part.
        let isReplaced: Bool = old?.isZero == true && new?.isZero == true && old?.isNull != new?.isNull
        changed.append(step, isMember: old == nil || isReplaced, inner.changed)
        removed.append(step, isMember: new == nil, inner.removed)
    }

    private mutating func compare(_ old: ValueMap, _ new: ValueMap, _ members: MergeSchema.Members) {
        let old = old.entries
        let new = new.entries
        var (i, j) = (0, 0)
        while i < old.count || j < new.count {
            if i < old.count, j < new.count, old[i].key == new[j].key {
                if old[i].value != new[j].value { add(old[i].value, new[j].value, old[i].key, members) }
                i += 1
                j += 1
            } else if j == new.count || i < old.count && old[i].key.precedes(new[j].key) {
                add(old[i].value, nil, old[i].key, members)
                i += 1
            } else {
                add(nil, new[j].value, new[j].key, members)
                j += 1
            }
        }
    }

    private mutating func add(_ old: Value?, _ new: Value?, _ key: String, _ members: MergeSchema.Members) {
        add(old, new, members.schema(of: key), PathElement(field: key))
    }

    private mutating func compare(
        _ old: [Value], _ new: [Value], _ keys: [String], _ element: MergeSchema.Element
    ) {
        guard Budget.spend(steps: 10 * (old.count + new.count)) else { return }
        let after = new.map { $0.step(keys, element) }
        let schema = element.schema
        if old.count == new.count, after.count < 2 || Set(after).count == after.count {
            let differing = new.indices.filter { old[$0] != new[$0] }
            if differing.allSatisfy({ old[$0].hasSameKeys(as: new[$0], keys, element) }) {
                for index in differing { add(old[index], new[index], schema, after[index]) }
                return
            }
        }
        let before = old.map { $0.step(keys, element) }
        let (was, now) = (grouped(old, before), grouped(new, after))
        for step in Set(before).union(after) {
            compareItems(was[step] ?? [], now[step] ?? [], schema, step)
        }
    }

    private func grouped(_ items: [Value], _ steps: [PathElement]) -> [PathElement: [Value]] {
        zip(steps, items).reduce(into: [:]) { $0[$1.0, default: []].append($1.1) }
    }

    /// Items without a unique identity are compared as a whole.
    private mutating func compareItems(_ old: [Value], _ new: [Value], _ schema: MergeSchema, _ step: PathElement) {
        switch (old.count > 1, new.count > 1) {
        case (false, false): compare(old.first, new.first, schema, step)
        case (true, true): changed.append(step, isMember: old != new)
        case (true, false):
            if let item = new.first { compare(nil, item, schema, step) }
            removed.append(step, isMember: true)
        case (false, true):
            if let item = old.first { compare(item, nil, schema, step) }
            changed.append(step, isMember: true)
        }
    }
}

extension Field {
    /// The JSON value of a field that is absent in an object; nil if it is absent in JSON too.
    var valueIfAbsent: Value? { isAlwaysWritten ? empty : nil }
}

extension Value {
    var asMessage: Message? { if case .message(let message) = self { message } else { nil } }
}
