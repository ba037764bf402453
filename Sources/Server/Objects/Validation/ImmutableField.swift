import APIErrors
internal import Wire

/// An immutable field.
struct ImmutableField: Sendable {
    let path: String
    private let numbers: [Int]

    /// Traps on an unknown name, which is an error in a declaration that every test detects.
    init(_ path: String, of type: MessageType) {
        self.path = path
        var type: MessageType? = type
        numbers = path.split(separator: ".").map { name in
            guard let field = type?.field(String(name)) else {
                preconditionFailure("no immutable field \(path)")
            }
            type = field.type
            return field.number
        }
    }

    func check(_ new: Message, _ old: Message, _ errors: inout ErrorCollector) {
        let value = value(in: new)
        if value != self.value(in: old) {
            errors.invalid(path, Self.shown(value), "field is immutable")
        }
    }

    private static func shown(_ value: Value?) -> any BadValue {
        if case .message(let message) = value { InternalValue(message) } else { JSONValue(value) }
    }

    private func value(in message: Message) -> Value? {
        var value: Value? = .message(message)
        for number in numbers {
            guard case .message(let message)? = value else { return nil }
            value = message[number]
        }
        return value
    }
}
