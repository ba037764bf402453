internal import Synchronization
public import Wire

extension CELValue {
    /// An object with the fields of its JSON. `object` is called when an expression first reads one.
    public init(reading object: @escaping @Sendable () -> Message) {
        self = .map(CELMap(MessageFields(.deferred(object), isRoot: true)))
    }
}

/// The fields of a message. Each is decoded once, when it is first read.
private final class MessageFields: LazyFields {
    enum Source {
        case message(Message)
        case deferred(@Sendable () -> Message)

        mutating func resolve() -> Message {
            switch self {
            case .message(let message): return message
            case .deferred(let make):
                let message: Message = make()
                self = .message(message)
                return message
            }
        }
    }

    private struct State {
        var source: Source
        var names: [String]?
        var values: [String: CELValue] = [:]
    }

    /// The memory of a message in a list, before its fields are read.
    private static let itemBytes: Int = 256

    /// Only the outermost object has kind and apiVersion.
    private let isRoot: Bool
    private let state: Mutex<State>

    init(_ source: Source, isRoot: Bool) {
        self.isRoot = isRoot
        state = Mutex(State(source: source))
    }

    var names: [String] {
        state.withLock { state in
            if let names = state.names { return names }
            let message: Message = state.source.resolve()
            var names: [String] = message.jsonMemberNames
            if isRoot, message.type.isKind { names = (names + ["apiVersion", "kind"]).sorted { $0.precedes($1) } }
            state.names = names
            return names
        }
    }

    func value(_ name: String) throws(EvaluationError) -> CELValue? {
        try state.withLock { (state) throws(EvaluationError) in
            if let known = state.values[name] { return known }
            let message: Message = state.source.resolve()
            if isRoot, message.type.isKind {
                if name == "kind" { return .string(message.type.kind) }
                if name == "apiVersion" { return .string(message.type.clientAPIVersion) }
            }
            guard let member = message.jsonMember(name) else { return nil }
            let value: CELValue = try Self.value(of: member)
            state.values[name] = value
            return value
        }
    }

    private static func value(of member: Value) throws(EvaluationError) -> CELValue {
        if case .message(let message) = member { return .map(CELMap(MessageFields(.message(message), isRoot: false))) }
        guard case .list(let items) = member, case .message? = items.first else { return try CELValue(member) }
        try EvaluationError.charge(steps: items.count, bytes: itemBytes * items.count)
        return .list(CELList(try items.map(value(of:))))
    }
}
