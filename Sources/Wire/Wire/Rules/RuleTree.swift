/// An object on which rules run that are data: a ``Message`` or a ``Draft``.
public protocol RuleSubject {
    func meets(_ condition: ConditionPlan) -> Bool
    func values(at paths: FieldPaths) -> [Value]
    mutating func apply<Input>(_ edits: EditPlan<Input>, _ input: Input)
}

extension RuleSubject {
    public mutating func apply(_ edits: EditPlan<Void>) { apply(edits, ()) }

    /// The text at the first of the paths; empty if there is none.
    public func text(at paths: FieldPaths) -> String {
        guard case .string(let text)? = values(at: paths).first else { return "" }
        return text
    }
}

/// What the interpreters of conditions and edits need of an object.
protocol RuleTree {
    /// A message, or the value of a field, an element of a list or an entry of a map.
    associatedtype Node

    /// The message that edits change.
    var current: Node { get }

    /// One bit for each field that is set.
    func numbers(of message: Node) -> UInt64
    /// Whether a field's value, or one of its elements or entries, passes `test`.
    func contains(_ number: Int, of message: Node, where test: (Node) -> Bool) -> Bool
    func count(_ number: Int, of message: Node) -> Int
    /// The value of a field as a whole.
    func field(_ number: Int, of message: Node) -> Value?
    func value(of node: Node) -> Value
    func key(of entry: Node) -> String
    func equals(_ node: Node, _ value: Value) -> Bool

    /// - Parameter isChecked: See ``FieldEdit/Source/checked(_:)``.
    mutating func set(_ number: Int, to value: Value?, isChecked: Bool)
    mutating func append(_ number: Int, _ value: Value, isChecked: Bool)
    /// Makes each message in a field the current one while `body` runs.
    mutating func modify(_ number: Int, creates: Bool, _ body: (inout Self) -> Void)
    /// Appends an empty message to a list, and makes it the current one while `body` runs.
    mutating func append(_ number: Int, _ body: (inout Self) -> Void)
    mutating func change(_ body: (inout Message) -> Void)
}
