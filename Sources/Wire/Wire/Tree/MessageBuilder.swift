/// The fields of a message that is being decoded. Cheaper to change than a ``Message``, which has several forms.
struct MessageBuilder {
    let type: MessageType
    private var slots: [Message.Slot] = []
    private var numbers = FieldNumbers()

    init(_ type: MessageType) { self.type = type }

    init(_ message: Message) {
        type = message.type
        slots = message.slots
        numbers = message.fieldNumbers
    }

    var message: Message { Message(type, slots) }

    func contains(_ number: Int) -> Bool { numbers.contains(number) }

    /// Sets a field as ``Message`` does. A time must already have the precision of its field.
    @inline(__always)
    mutating func set(_ field: Field, _ value: consuming Value) {
        let number = field.number
        _ = removeValue(number)
        guard field.presence == .optional || !value.isZero else { return }
        if numbers.bits == 0 { slots.reserveCapacity(Message.slotsAtFirst) }
        slots.append(Message.Slot(number: number, value: value))
        if numbers.bits &>> UInt64(number) != 0 { moveLastIntoPlace() }
        numbers.insert(number)
    }

    mutating func set(_ number: Int, _ value: Value) {
        guard let field = type.field(number) else { preconditionFailure("\(type.name) has no field \(number)") }
        set(field, value)
    }

    private mutating func moveLastIntoPlace() {
        var index = slots.count - 1
        while index > 0, slots[index - 1].number > slots[index].number {
            slots.swapAt(index - 1, index)
            index -= 1
        }
    }

    /// Removes a field and returns what it held.
    @inline(__always)
    mutating func removeValue(_ number: Int) -> Value? { contains(number) ? removePresent(number) : nil }

    private mutating func removePresent(_ number: Int) -> Value {
        numbers.bits &= ~(1 << number)
        return slots.remove(at: (numbers.bits & (1 << number - 1)).nonzeroBitCount).value
    }

    /// Removes a nested message, to add fields to it.
    mutating func reopen(_ number: Int, as type: MessageType) -> MessageBuilder {
        guard case .message(let there)? = removeValue(number) else { return MessageBuilder(type) }
        return MessageBuilder(there)
    }
}
