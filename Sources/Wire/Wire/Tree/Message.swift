/// A message as a tree: the fields that are set, by number.
///
/// A field that is not of presence `.optional` never holds a zero value (``Value/isZero``): setting
/// one removes the field, so that equal objects have equal trees.
///
/// What was read from protobuf stays there: the object and all messages in it are ranges of the same bytes, so that a
/// copy costs one retain, and a field is decoded when it is read. The first change of a message turns its fields into
/// a list, in which the messages inside of it are still ranges. Setting a field to its value is no change. Both forms
/// read, compare and encode the same.
public struct Message: Sendable {
    struct Slot: Hashable, Sendable {
        var value: Value
        private let shortNumber: Int32

        var number: Int { Int(shortNumber) }

        init(number: Int, value: Value) { (self.value, shortNumber) = (value, Int32(truncatingIfNeeded: number)) }
    }

    enum Storage: Sendable {
        /// Fields in the order of numbers, in a message of a built-in type.
        case slots([Slot], FixedReference<MessageType>)
        /// The same in an object of a custom kind, whose type can be freed.
        case custom([Slot], MessageType)
        /// A part of an object's bytes that is in ``CanonicalForm``.
        case encoded([UInt8], EncodedPart)
    }

    private(set) var storage: Storage

    /// The capacity of a new list of fields, which would otherwise be copied at its second and its third field.
    static let slotsAtFirst = 4

    public init(_ type: MessageType) { self.init(type, []) }

    init(_ type: MessageType, _ slots: [Slot]) {
        storage = type.isCustom ? .custom(slots, type) : .slots(slots, FixedReference(immortal: type))
    }

    /// `bytes` must be in ``CanonicalForm`` there.
    init(_ bytes: [UInt8], _ part: EncodedPart) { storage = .encoded(bytes, part) }

    public var type: MessageType {
        switch storage {
        case .slots(_, let type): type.object
        case .custom(_, let type): type
        case .encoded(_, let part): Schema.type(at: part.type)
        }
    }

    /// Whether it takes no more memory than its bytes, or those of the object that it is from.
    public var isEncoded: Bool { if case .encoded = storage { true } else { false } }

    /// Nothing is set.
    public var isEmpty: Bool {
        switch storage {
        case .slots(let slots, _), .custom(let slots, _): slots.isEmpty
        case .encoded(_, let part): part.isEmpty
        }
    }

    /// The fields that are there, in the order of numbers.
    var slots: [Slot] {
        switch storage {
        case .slots(let slots, _), .custom(let slots, _): slots
        case .encoded(let bytes, let part): part.slots(of: bytes)
        }
    }

    /// The numbers of the fields that are there. Decodes none.
    public var fieldNumbers: FieldNumbers {
        switch storage {
        case .slots(let slots, _), .custom(let slots, _):
            var numbers = FieldNumbers()
            for index in slots.indices { numbers.insert(slots[index].number) }
            return numbers
        case .encoded(let bytes, let part): return part.fieldNumbers(of: bytes)
        }
    }

    /// The numbers of the fields that are there, ascending, each with its value.
    public var contents: some Sequence<(number: Int, value: Value)> {
        slots.lazy.map { ($0.number, $0.value) }
    }

    /// The value of a field, or nil. O(fields that are there), which are few.
    ///
    /// Setting traps if the type has no field of this number, which is a programming error.
    public subscript(number: Int) -> Value? {
        get {
            switch storage {
            case .slots(let slots, _), .custom(let slots, _): slots.index(of: number).map { slots[$0].value }
            case .encoded(let bytes, let part): part.value(number, of: bytes)
            }
        }
        set {
            guard let field = type.field(number) else { preconditionFailure("\(type.name) has no field \(number)") }
            set(field, newValue)
        }
    }

    /// Changes a field in place, without copying what it holds. `nil` stands for absent.
    public mutating func modify<Result>(
        _ number: Int, _ body: (inout Value?) throws -> Result
    ) rethrows -> Result {
        var value = take(number)
        defer { self[number] = value }
        return try body(&value)
    }

    /// Returns the value of a field without keeping a reference to it. The field must be set next.
    mutating func take(_ number: Int) -> Value? {
        if isEncoded { return self[number] }
        var slots = takeSlots()
        defer { putBack(slots) }
        guard let index = slots.index(of: number) else { return nil }
        var taken = Value.null
        swap(&taken, &slots[index].value)
        return taken
    }

    /// Removes the list of fields, so that it has one owner and can be changed in place. It is made if there is none yet.
    /// ``putBack(_:)`` must follow.
    private mutating func takeSlots() -> [Slot] {
        switch storage {
        case .slots(let slots, let type):
            storage = .slots([], type)
            return slots
        case .custom(let slots, let type):
            storage = .custom([], type)
            return slots
        case .encoded(let bytes, let part):
            storage = .slots([], FixedReference(immortal: Schema.type(at: part.type)))
            return part.slots(of: bytes)
        }
    }

    private mutating func putBack(_ slots: [Slot]) {
        switch storage {
        case .slots(_, let type): storage = .slots(slots, type)
        case .custom(_, let type): storage = .custom(slots, type)
        case .encoded: preconditionFailure("a message whose fields are changed has a list")
        }
    }

    /// The same with a list of fields, for those who read most of them.
    var listed: Message { isEncoded ? Message(type, slots) : self }
}

extension [Message.Slot] {
    /// The index of the first slot whose number is not less than `number`.
    fileprivate func position(of number: Int) -> Int {
        var index = count
        while index > 0, self[index - 1].number >= number { index -= 1 }
        return index
    }

    fileprivate func index(of number: Int) -> Int? {
        let index = position(of: number)
        return index < count && self[index].number == number ? index : nil
    }
}

extension Message: Hashable {
    /// Encoded messages are equal if their bytes are, as there is one way to write each.
    public static func == (a: Message, b: Message) -> Bool {
        switch (a.storage, b.storage) {
        case (.slots(let one, _), .slots(let other, _)): a.type === b.type && one == other
        case (.custom(let one, let type), .custom(let other, let otherType)): type === otherType && one == other
        case (.encoded(let one, let part), .encoded(let other, let otherPart)):
            part.type == otherPart.type && part.equals(one, other, at: otherPart)
        case (.encoded(let bytes, let part), .slots(let slots, let type)),
            (.slots(let slots, let type), .encoded(let bytes, let part)):
            part.type == type.object.index && part.holds(slots, in: bytes)
        case (.custom, _), (_, .custom): false
        }
    }

    /// Whether a field is the same as in another message of the type. Compares what is encoded as bytes.
    public func hasSame(_ number: Int, as other: Message) -> Bool {
        switch (storage, other.storage) {
        case (.encoded(let bytes, let part), .encoded(let others, let otherPart)):
            let (range, otherRange) = (part.range(of: number, in: bytes), otherPart.range(of: number, in: others))
            return bytes.withCursor { one in others.withCursor { one.equals(range, $0, otherRange) } }
        case (.encoded(let bytes, let part), _): return part.holds(other[number], at: number, in: bytes)
        case (_, .encoded(let bytes, let part)): return part.holds(self[number], at: number, in: bytes)
        default: return self[number] == other[number]
        }
    }

    /// The same for a field by its JSON name.
    public func hasSame(_ name: String, as other: Message) -> Bool {
        guard let field = type.field(name) else { preconditionFailure("\(type.name) has no field \(name)") }
        return hasSame(field.number, as: other)
    }

    /// Whether all fields but some are the same as in another message of the type.
    public func equals(_ other: Message, except ignored: FieldNumbers) -> Bool {
        guard case .encoded(let bytes, let part) = storage, case .encoded(let others, let otherPart) = other.storage
        else {
            return fieldNumbers.union(other.fieldNumbers).allSatisfy { ignored.contains($0) || hasSame($0, as: other) }
        }
        return bytes.withCursor { one in
            others.withCursor {
                one.subrange(part.range).hasSameFields(as: $0.subrange(otherPart.range), except: ignored)
            }
        }
    }

    public func hash(into hasher: inout Hasher) {
        hasher.combine(type)
        hasher.combine(slots)
    }
}

extension Message {
    /// The value of a field by its JSON name.
    public subscript(name: String) -> Value? {
        get { type.field(name).flatMap { self[$0.number] } }
        set {
            guard let field = type.field(name) else {
                preconditionFailure("\(type.name) has no field \(name)")
            }
            set(field, newValue)
        }
    }

    /// Sets a field of this type, without looking for its description. Nil removes it.
    mutating func set(_ field: Field, _ value: Value?) {
        let number = field.number
        var kept = value.flatMap { field.presence == .optional || !$0.isZero ? $0 : nil }
        if case .timestamp(let time)? = kept {
            kept = .timestamp(field.kind == .time ? time.wholeSeconds : time.wholeMicroseconds)
        }
        if case .encoded(let bytes, let part) = storage, part.holds(kept, at: number, in: bytes) { return }
        var slots = takeSlots()
        if slots.capacity == 0, case .some = kept { slots.reserveCapacity(Self.slotsAtFirst) }
        let index = slots.position(of: number)
        switch (index < slots.count && slots[index].number == number, kept) {
        case (true, let value?): slots[index].value = value
        case (true, nil): slots.remove(at: index)
        case (false, let value?) where index == slots.count: slots.append(Slot(number: number, value: value))
        case (false, let value?): slots.insert(Slot(number: number, value: value), at: index)
        case (false, nil): break
        }
        putBack(slots)
    }

    /// Replaces the elements of a list, or with none removes any field. An encoded message stays encoded, so that its other
    /// fields are still compared and written as bytes.
    ///
    /// - Complexity: O(*n*) copying.
    mutating func splice(_ number: Int, _ elements: [Value]) {
        guard let field = type.field(number) else { preconditionFailure("\(type.name) has no field \(number)") }
        let value: Value? = elements.isEmpty ? nil : .list(elements)
        guard case .encoded(let bytes, let part) = storage else { return set(field, value) }
        if part.holds(value, at: number, in: bytes) { return }
        var writer = ByteWriter(capacity: part.range.count + 256)
        bytes.withCursor { all in
            var rest = all.subrange(part.range)
            _ = rest.seek(number)
            writer.append(all, part.range.lowerBound..<rest.position)
            if let value { ProtobufEncoder.encode(value, field, into: &writer) }
            _ = rest.seek(number + 1)
            writer.append(all, rest.position..<rest.end)
        }
        guard !writer.hasIrregularValue, writer.count <= InputLimits.objectBytesMax else { return set(field, value) }
        storage = .encoded(writer.array(), EncodedPart(part.type, 0..<writer.count))
    }

    /// Removes a field and returns what it held.
    mutating func removeValue(_ number: Int) -> Value? {
        var slots = takeSlots()
        defer { putBack(slots) }
        return slots.index(of: number).map { slots.remove(at: $0).value }
    }
}
