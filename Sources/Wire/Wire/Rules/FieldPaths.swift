/// Paths in a message type, resolved to field numbers.
///
/// Their values are those of each path's last field, as a whole, in every message that the path leads to. A message
/// that lacks the field gives `.null`.
public struct FieldPaths: Sendable {
    /// Each path ends with 0.
    private let numbers: [UInt8]

    /// Traps on a path that the type does not have.
    public init(_ paths: [String], in type: MessageType) {
        numbers = paths.flatMap { type.fields(along: $0).map { UInt8($0.number) } + [0] }
    }

    func values(of message: Message) -> [Value] {
        var values: [Value] = []
        for start in numbers.indices where start == 0 || numbers[start - 1] == 0 {
            collect(from: start, of: message, into: &values)
        }
        return values
    }

    private func collect(from index: Int, of message: Message, into values: inout [Value]) {
        let value: Value? = message[Int(numbers[index])]
        guard numbers[index + 1] != 0 else {
            if values.isEmpty { values.reserveCapacity(4) }
            return values.append(value ?? .null)
        }
        _ = value?.containsElement { element in
            if let inner = element.asMessage { collect(from: index + 1, of: inner, into: &values) }
            return false
        }
    }
}

extension Value {
    /// Whether an element of a list, a value of a map, or else the value itself passes `test`.
    func containsElement(where test: (Value) -> Bool) -> Bool {
        switch self {
        case .list(let list): list.contains(where: test)
        case .map(let map): map.entries.contains { test($0.value) }
        default: test(self)
        }
    }
}

extension MessageType {
    /// Returns the fields of a path such as `spec.containers.name`. Traps on a path that the type does not have.
    func fields(along path: String) -> [Field] {
        var type: MessageType? = self
        return path.utf8.split(separator: UInt8(ascii: ".")).map { name in
            guard let field = type?.field(String(decoding: name, as: UTF8.self)) else {
                preconditionFailure("\(self.name) has no field \(path)")
            }
            type = field.type
            return field
        }
    }
}
