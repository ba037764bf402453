/// A change of a message, as data. An ``EditPlan`` applies it.
///
/// Paths are those of ``FieldCondition``. `Input` is what the caller supplies for computed values.
public indirect enum FieldEdit<Input>: Sendable {
    /// Where a value comes from.
    public enum Source: Sendable {
        /// Nil removes the field.
        case value(Value?)
        /// A constant message, which is encoded once.
        case message(Message)
        /// A function of the values at the paths. See ``FieldPaths`` for the values.
        case computed([String], @Sendable ([Value], Input) -> Value?)
    }

    /// Sets a field of this message.
    case set(String, Source)
    /// The same, if the field is absent.
    case fill(String, Source)
    /// Appends a value to a list.
    case append(String, Source)
    /// Appends a message to a list, and edits it.
    case appendNew(String, [FieldEdit])
    /// Edits each message at the path.
    case each(String, [FieldEdit])
    /// The same, but creates the messages of the path that are absent.
    case within(String, [FieldEdit])
    case when(FieldCondition, [FieldEdit])
    /// Swift code, for what data cannot say.
    case code(@Sendable (inout Message, Input) -> Void)
}

extension FieldEdit {
    /// Swift code with the typed view of the message.
    public static func view<View: MessageView>(_ body: @escaping @Sendable (inout View, Input) -> Void) -> FieldEdit {
        .code { message, input in View.modify(&message) { body(&$0, input) } }
    }
}

extension FieldEdit.Source: ExpressibleByStringLiteral, ExpressibleByIntegerLiteral, ExpressibleByBooleanLiteral {
    public init(stringLiteral text: String) { self = .value(.string(text)) }
    public init(integerLiteral number: Int) { self = .value(.int(Int64(number))) }
    public init(booleanLiteral bool: Bool) { self = .value(.bool(bool)) }

    /// The value of another field; none if it is absent.
    public static func copy(_ path: String) -> Self { .computed([path]) { values, _ in values.first?.unlessNull } }

    /// A function of the caller's input alone.
    public static func input(_ value: @escaping @Sendable (Input) -> Value?) -> Self { .computed([]) { value($1) } }
}

extension Value {
    /// Nil for `.null`, which stands for an absent field among the values of ``FieldPaths``.
    public var unlessNull: Value? { if case .null = self { nil } else { self } }
}
