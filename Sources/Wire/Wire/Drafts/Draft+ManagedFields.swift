/// The fields of a kind and of its metadata that the creator of an object does not own.
public struct UnownedFields: Sendable {
    fileprivate let ofObject: UInt64
    fileprivate let ofMetadata: UInt64

    /// - Parameter ignored: Top-level fields that a create cannot set.
    public init(of type: MessageType, ignoring ignored: FieldSet) {
        func bits(_ type: MessageType?, _ set: FieldSet?) -> UInt64 {
            (type?.fields ?? []).filter { set?[$0.step]?.isMember == true }.reduce(0) { $0 | 1 << $1.number }
        }
        let metadata: Field? = type.field(ObjectMetaNumbers.metadata)
        ofObject = bits(type, ignored)
        ofMetadata = bits(metadata?.type, metadata.flatMap { ManagedFields.setByServer[$0.step]?.children })
    }
}

extension Draft {
    /// Makes a manager the owner of all fields, as ``ManagedFields/init(creationOf:by:at:ignoring:)`` does. The object
    /// must have no managed fields yet.
    public mutating func recordCreator(_ manager: FieldManager, at now: Timestamp, except unowned: UnownedFields) {
        var writer: FieldsWriter = FieldsWriter(draft: self, unowned: unowned)
        let json: [UInt8] = writer.json()
        _ = consume writer
        guard json.count > "{}".utf8.count else { return }
        let entry: Message = ManagedFields.message(ManagedFields.Entry(manager: manager, time: now, json: json))
        modify(ObjectMetaNumbers.metadata, creates: true) {
            $0.append(ObjectMetaNumbers.managedFields, .message(entry), isChecked: true)
        }
    }
}

/// Writes what ``NewFields`` would for a draft's tree, and leaves rare shapes to it.
private struct FieldsWriter: ~Copyable {
    /// A member of a JSON object. It may belong to an inlined message.
    private struct Member {
        let field: TranscodePlan.Field
        /// The index of the type that has the field.
        let type: Int
        /// 0 if it is absent.
        let head: Draft.Index
    }

    private let draft: Draft
    private let unowned: UnownedFields
    private var fields: NewFields = NewFields()
    /// The members of the messages that are being written, outermost first.
    private var members: [Member] = []

    init(draft: Draft, unowned: UnownedFields) {
        self.draft = draft
        self.unowned = unowned
        members.reserveCapacity(48)
    }

    mutating func json() -> [UInt8] {
        fields.writer.append(UInt8(ascii: "{"))
        write(Draft.root, of: draft.type.index, isNew: false, except: unowned.ofObject)
        fields.writer.append(UInt8(ascii: "}"))
        return fields.writer.array()
    }

    /// - Parameters:
    ///   - message: 0 for one that is absent, but that JSON has.
    ///   - isNew: Whether the message was absent before, not empty.
    private mutating func write(_ message: Draft.Index, of type: Int, isNew: Bool, except excluded: UInt64 = 0) {
        let start: Int = members.count
        collect(message, of: type, isNew: isNew, except: excluded, after: start)
        for index in start..<members.count {
            let member: Member = members[index]
            let isMetadata: Bool = message == Draft.root && member.field.number == ObjectMetaNumbers.metadata
            write(member, isNew: isNew || !member.field.isAlwaysWritten, except: isMetadata ? unowned.ofMetadata : 0)
        }
        members.removeLast(members.count - start)
    }

    /// Adds a message's members to those from `start` on, in the order of their names.
    private mutating func collect(_ message: Draft.Index, of type: Int, isNew: Bool, except: UInt64, after start: Int) {
        var numbers: FieldNumbers = FieldNumbers()
        numbers.bits = (draft[message].present | (isNew ? draft.plan.messages[type].writtenNumbers : 0)) & ~except
        for number in numbers {
            guard let field = draft.plan.field(number, of: type) else { continue }
            let head: Draft.Index = draft.first(number, of: message)
            if field.isInline {
                collect(head, of: Int(field.message), isNew: isNew, except: 0, after: start)
                continue
            }
            var place: Int = members.count
            while place > start, field.key.precedes(members[place - 1].field.key) { place -= 1 }
            members.append(Member(field: field, type: type, head: head))
            for index in (place..<members.count - 1).reversed() { members.swapAt(index, index + 1) }
        }
    }

    private mutating func write(_ member: Member, isNew: Bool, except excluded: UInt64) {
        let field: TranscodePlan.Field = member.field
        if member.head == 0, field.isNullWhereAbsent || field.merge != .message { return writeWhole(field) }
        switch field.merge {
        case .whole where isNew || field.kind != .quantity: writeWhole(field)
        case .message:
            let marks: NewFields.Marks = begin(field, isNew: isNew)
            write(member.head, of: Int(field.message), isNew: isNew, except: excluded)
            fields.end(marks, isNew: isNew)
        case .map:
            let marks: NewFields.Marks = begin(field, isNew: isNew)
            writeKeys(from: member.head)
            fields.end(marks, isNew: isNew)
        case .list:
            guard let elements = sortedElements(member) else { return writeAsTree(member, isNew: isNew) }
            let marks: NewFields.Marks = begin(field, isNew: isNew)
            for element in elements { write(element: element, of: field) }
            fields.end(marks, isNew: isNew)
        case .whole, .other: writeAsTree(member, isNew: isNew)
        }
    }

    private mutating func writeAsTree(_ member: Member, isNew: Bool) {
        guard let field = Schema.type(at: member.type).field(Int(member.field.number)) else { return }
        let value: Value = draft.whole(member.head, as: member.field)
        if isNew || value != field.valueIfAbsent { fields.write(value, field.mergeSchema, field.step, isNew: isNew) }
    }

    /// Writes `"f:name":`, and returns where the member begins.
    @discardableResult
    private mutating func writeName(_ field: TranscodePlan.Field) -> Int {
        let start: Int = fields.separate()
        fields.writer.append("\"f:" as StaticString)
        fields.writer.append(field.key.dropFirst())
        return start
    }

    private mutating func begin(_ field: TranscodePlan.Field, isNew: Bool) -> NewFields.Marks {
        let start: Int = writeName(field)
        return fields.open(start, isNew: isNew)
    }

    private mutating func writeWhole(_ field: TranscodePlan.Field) {
        writeName(field)
        fields.writer.append("{}" as StaticString)
    }

    private mutating func writeKeys(from head: Draft.Index) {
        var node: Draft.Index = head
        while node != 0 {
            fields.separate()
            if case .text(let text) = draft[node].key {
                fields.writer.append("\"f:" as StaticString)
                append(text)
                fields.writer.append(UInt8(ascii: "\""))
            } else {
                fields.writer.appendJSON("f:" + draft.key(of: node))
            }
            fields.writer.append(":{}" as StaticString)
            node = draft[node].more
        }
    }

    private mutating func append(_ text: Draft.Text) {
        let body: [UInt8] = draft.body
        body.withCursor { fields.writer.append($0, text.range) }
    }

    // MARK: Lists with keys

    /// Returns the elements in the order of their keys; nil if a key is absent, repeated or needs an escape.
    private func sortedElements(_ member: Member) -> [Draft.Index]? {
        let (firstKey, secondKey): (UInt8, UInt8) = member.field.listKeys
        var elements: [Draft.Index] = []
        var node: Draft.Index = member.head
        while node != 0 {
            guard isPlain(firstKey, of: node), secondKey == 0 || isPlain(secondKey, of: node) else { return nil }
            elements.append(node)
            node = draft[node].more
        }
        func order(_ one: Draft.Index, _ other: Draft.Index) -> Int {
            let first: Int = compare(firstKey, one, other)
            return first != 0 || secondKey == 0 ? first : compare(secondKey, one, other)
        }
        guard elements.count > 1 else { return elements }
        elements.sort { order($0, $1) < 0 }
        return zip(elements, elements.dropFirst()).allSatisfy { order($0, $1) != 0 } ? elements : nil
    }

    /// Whether a key is a number that is not negative, or a text that sorts as its JSON does.
    private func isPlain(_ key: UInt8, of element: Draft.Index) -> Bool {
        let node: Draft.Index = draft.first(Int(key), of: element)
        func isPlain(_ text: TextBytes) -> Bool { text.allSatisfy { $0 > UInt8(ascii: "\"") && standsInJSON($0) } }
        switch draft[node].content {
        case .int(let number): return number >= 0
        case .text(let text): return draft.body.withCursor { isPlain(TextBytes(cursor: $0.subrange(text.range))) }
        case .held(let index): return String(draft.held[Int(index)])?.withBytes(isPlain) ?? false
        case .message, .bool: return false
        }
    }

    private func compare(_ key: UInt8, _ one: Draft.Index, _ other: Draft.Index) -> Int {
        let first: Draft.Content = draft[draft.first(Int(key), of: one)].content
        let second: Draft.Content = draft[draft.first(Int(key), of: other)].content
        if case .int(let a) = first, case .int(let b) = second { return a < b ? -1 : b < a ? 1 : 0 }
        return draft.precedes(first, second) ? -1 : draft.precedes(second, first) ? 1 : 0
    }

    /// Writes `"k:{\"name\":\"main\"}"` and the members below it.
    private mutating func write(element: Draft.Index, of list: TranscodePlan.Field) {
        let start: Int = fields.separate()
        fields.writer.append("\"k:{" as StaticString)
        writeKey(list.listKeys.0, of: element)
        if list.listKeys.1 != 0 {
            fields.writer.append(UInt8(ascii: ","))
            writeKey(list.listKeys.1, of: element)
        }
        fields.writer.append("}\":" as StaticString)
        guard !list.hasAtomicElements else { return fields.writer.append("{}" as StaticString) }
        let marks: NewFields.Marks = fields.open(start, isNew: true)
        write(element, of: Int(list.message), isNew: true)
        fields.end(marks, isNew: true)
    }

    private mutating func writeKey(_ number: UInt8, of element: Draft.Index) {
        let quote: StaticString = #"\""#
        fields.writer.append(quote)
        fields.writer.append(draft.field(Int(number), in: element).key.dropFirst().dropLast(2))
        fields.writer.append(#"\":"# as StaticString)
        let content: Draft.Content = draft[draft.first(Int(number), of: element)].content
        if case .int(let number) = content { return fields.writer.append(decimal: number) }
        fields.writer.append(quote)
        if case .text(let text) = content { append(text) } else { fields.writer.append(draft.text(content)) }
        fields.writer.append(quote)
    }
}
