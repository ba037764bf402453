/// A typed view of a tree. tools/generate writes one for each message of proto/.
public protocol MessageView: FieldValue, Hashable, Sendable {
    static var messageType: MessageType { get }
    var tree: Message { get set }
    /// `tree` must be of ``messageType``.
    init(unchecked tree: Message)
}

extension MessageView {
    /// An empty object.
    public init() { self.init(unchecked: Message(Self.messageType)) }

    /// The view of a tree, or nil if the tree is of another type.
    public init?(_ tree: Message) {
        guard tree.type === Self.messageType else { return nil }
        self.init(unchecked: tree)
    }

    /// An empty object that `fill` then fills.
    public init(_ fill: (inout Self) -> Void) {
        self.init()
        fill(&self)
    }

    public init?(_ value: Value) {
        guard case .message(let message) = value else { return nil }
        self.init(message)
    }

    public var value: Value { .message(tree) }
    public static var zero: Self { Self() }

    public static func == (one: Self, other: Self) -> Bool { one.tree == other.tree }
    public func hash(into hasher: inout Hasher) { hasher.combine(tree) }
}

/// A Swift type that a field's value can be read as and set from.
public protocol FieldValue {
    /// Nil if `value` is of another sort.
    init?(_ value: Value)
    var value: Value { get }
    /// What an absent field reads as.
    static var zero: Self { get }
}

extension Message {
    /// A field that does not distinguish empty from absent.
    @inlinable
    public func get<T: FieldValue>(_ number: Int) -> T { self[number].flatMap(T.init) ?? T.zero }

    /// A field that may be absent.
    @inlinable
    public func optional<T: FieldValue>(_ number: Int) -> T? { self[number].flatMap(T.init) }

    @inlinable
    public mutating func set(_ number: Int, _ newValue: some FieldValue) {
        self[number] = newValue.value
    }

    @inlinable
    public mutating func set(_ number: Int, optional newValue: (some FieldValue)?) {
        self[number] = newValue?.value
    }

    /// A message within this one; an empty one if it is absent.
    @inlinable
    public func view<View: MessageView>(_ number: Int) -> View {
        View(unchecked: message(number, of: View.messageType) ?? Message(View.messageType))
    }

    /// A message within this one, changed in place.
    @inlinable
    public subscript<View: MessageView>(view number: Int) -> View {
        get { view(number) }
        _modify {
            var view = View(unchecked: takeMessage(number, of: View.messageType))
            defer { putBack(view.tree, number) }
            yield &view
        }
    }
}

/// The most common kinds of fields, without generics: reading a property is one call, which keeps the code of callers
/// small.
extension Message {
    public func get(_ number: Int) -> String {
        guard case .string(let string)? = self[number] else { return "" }
        return string
    }

    public func get(_ number: Int) -> Bool {
        guard case .bool(let bool)? = self[number] else { return false }
        return bool
    }

    public func get(_ number: Int) -> Int {
        guard case .int(let int)? = self[number] else { return 0 }
        return Int(int)
    }

    public func get(_ number: Int) -> [String] {
        guard case .list(let list)? = self[number] else { return [] }
        Budget.visit(list.count)
        return list.compactMap(String.init)
    }

    public func get(_ number: Int) -> [String: String] {
        if case .encoded(let bytes, let part) = storage, let texts = part.texts(number, of: bytes) { return texts }
        return self[number].flatMap([String: String].init) ?? [:]
    }

    /// The text of a key in a map of strings, without a dictionary of all.
    public func text(_ key: String, in number: Int) -> String? {
        if case .encoded(let bytes, let part) = storage { return part.text(key, in: number, of: bytes) }
        guard case .map(let map)? = self[number], case .string(let text)? = map[key] else { return nil }
        return text
    }

    @inlinable
    public func views<View: MessageView>(_ number: Int) -> [View] {
        var views: [View] = []
        forEachMessage(number, of: View.messageType) { message, count in
            if views.isEmpty { views.reserveCapacity(count) }
            views.append(View(unchecked: message))
        }
        return views
    }

    /// Calls `body` for each message of a type in a list, with the length of the list.
    @usableFromInline
    func forEachMessage(_ number: Int, of type: MessageType, _ body: (Message, Int) -> Void) {
        if case .encoded(let bytes, let part) = storage {
            return part.forEachMessage(number, of: bytes) { message, count in
                if message.type === type { body(message, count) }
            }
        }
        guard case .list(let list)? = self[number] else { return }
        Budget.visit(list.count)
        for case .message(let message) in list where message.type === type { body(message, list.count) }
    }

    public func optional(_ number: Int) -> String? {
        guard case .string(let string)? = self[number] else { return nil }
        return string
    }

    public func optional(_ number: Int) -> Bool? {
        guard case .bool(let bool)? = self[number] else { return nil }
        return bool
    }

    public func optional(_ number: Int) -> Int? {
        guard case .int(let int)? = self[number] else { return nil }
        return Int(int)
    }

    @inlinable
    public func optionalView<View: MessageView>(_ number: Int) -> View? {
        message(number, of: View.messageType).map { View(unchecked: $0) }
    }

    public mutating func set(_ number: Int, _ newValue: String) { self[number] = .string(newValue) }
    public mutating func set(_ number: Int, _ newValue: Bool) { self[number] = .bool(newValue) }
    public mutating func set(_ number: Int, _ newValue: Int) { self[number] = fitting(newValue, into: number) }

    public mutating func set(_ number: Int, _ newValue: [String]) {
        self[number] = .list(newValue.map(Value.string))
    }

    public mutating func set(_ number: Int, _ newValue: [String: String]) {
        self[number] = newValue.value
    }

    @inlinable
    public mutating func set<View: MessageView>(_ number: Int, views newValue: [View]) {
        self[number] = .list(newValue.map { .message($0.tree) })
    }

    public mutating func set(_ number: Int, optional newValue: String?) {
        self[number] = newValue.map(Value.string)
    }

    public mutating func set(_ number: Int, optional newValue: Bool?) {
        self[number] = newValue.map(Value.bool)
    }

    public mutating func set(_ number: Int, optional newValue: Int?) {
        self[number] = newValue.map { fitting($0, into: number) }
    }

    /// A number that is too large for a field of 32 bits saturates, so that a sum of replicas never turns negative.
    private func fitting(_ int: Int, into number: Int) -> Value {
        let narrow: Int64 = Int64(Int32(clamping: int))
        return .int(narrow == int || type.field(number)?.kind == .int32 ? narrow : Int64(int))
    }

    @inlinable
    public mutating func set<View: MessageView>(_ number: Int, optionalView newValue: View?) {
        self[number] = newValue.map { .message($0.tree) }
    }

    /// The message of a type that a field holds, or nil.
    @usableFromInline
    func message(_ number: Int, of type: MessageType) -> Message? {
        if case .encoded(let bytes, let part) = storage {
            guard let inner = part.part(number, of: bytes), inner.type == type.index else { return nil }
            return Message(bytes, inner)
        }
        guard case .message(let message)? = self[number], message.type === type else { return nil }
        return message
    }

    /// Removes a message, so that it can be changed without a copy. ``putBack(_:_:)`` must follow.
    @usableFromInline
    mutating func takeMessage(_ number: Int, of type: MessageType) -> Message {
        guard case .message(let message)? = take(number), message.type === type else { return Message(type) }
        return message
    }

    @usableFromInline
    mutating func putBack(_ message: Message, _ number: Int) { self[number] = .message(message) }
}

extension String: FieldValue {
    public init?(_ value: Value) {
        guard case .string(let string) = value else { return nil }
        self = string
    }
    public var value: Value { .string(self) }
    public static var zero: String { "" }
}

extension Bool: FieldValue {
    public init?(_ value: Value) {
        guard case .bool(let bool) = value else { return nil }
        self = bool
    }
    public var value: Value { .bool(self) }
    public static var zero: Bool { false }
}

extension Int: FieldValue {
    public init?(_ value: Value) {
        guard case .int(let int) = value else { return nil }
        self = Int(int)
    }
    public var value: Value { .int(Int64(self)) }
}

extension Double: FieldValue {
    public init?(_ value: Value) {
        switch value {
        case .double(let double): self = double
        case .int(let int): self = Double(int)
        default: return nil
        }
    }
    public var value: Value { .double(self) }
}

extension UInt8: FieldValue {
    public init?(_ value: Value) { return nil }
    public var value: Value { .int(Int64(self)) }
}

extension Array: FieldValue where Element: FieldValue {
    public init?(_ value: Value) {
        switch value {
        case .list(let list):
            Budget.visit(list.count)
            self = list.compactMap(Element.init)
        case .bytes(let bytes):  // the only array that is no list is [UInt8]
            guard let bytes = bytes as? [Element] else { return nil }
            self = bytes
        default: return nil
        }
    }
    public var value: Value {
        if let bytes = self as? [UInt8] { return .bytes(bytes) }
        return .list(map(\.value))
    }
    public static var zero: [Element] { [] }
}

extension Dictionary: FieldValue where Key == String, Value: FieldValue {
    public init?(_ value: Wire.Value) {
        guard case .map(let map) = value else { return nil }
        Budget.visit(map.count, perStep: 1)
        self.init(minimumCapacity: map.count)
        for entry in map.entries { self[entry.key] = Value(entry.value) }
    }
    public var value: Wire.Value {
        .map(ValueMap(sorted { $0.key.precedes($1.key) }.map { ($0.key, $0.value.value) }))
    }
    public static var zero: [String: Value] { [:] }
}

extension MessageView {
    /// Changes a message through its typed view without a copy.
    public static func modify(_ message: inout Message, _ body: (inout Self) -> Void) {
        var view: Self = Self(unchecked: message)
        // Now the view has the only reference.
        message = Message(messageType)
        body(&view)
        message = view.tree
    }
}
