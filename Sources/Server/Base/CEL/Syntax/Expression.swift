/// A node of the syntax tree. The checker adds its type and function; afterwards it is immutable.
final class Expression: @unchecked Sendable {
    struct MapEntry {
        let key: Expression
        let value: Expression
        /// `?key: value`, which is omitted if the value is empty.
        let isOptional: Bool
    }

    struct ObjectField {
        let name: String
        let value: Expression
        /// `?name: value`, which is omitted if the value is empty.
        let isOptional: Bool
        /// Position of its colon.
        let offset: Int
    }

    enum Kind {
        case literal(CELValue)
        case identifier(String)
        /// `operand.field`; a test is `has(operand.field)`.
        case select(Expression, field: String, isTest: Bool, isOptional: Bool)
        /// Operators are functions such as `_+_`.
        case call(String, target: Expression?, [Expression])
        /// - Parameter optional: The indices of elements that are omitted if they are empty.
        case list([Expression], optional: Set<Int>)
        case map([MapEntry])
        /// `Object.spec{replicas: 1}`
        case object(type: String, [ObjectField])
        case comprehension(Comprehension)
    }

    /// Position in the source, in Unicode scalars from the start.
    let offset: Int
    /// Depth of the tree below this expression.
    let depth: Int
    /// The field of a selection, without escapes.
    let unescapedField: String?
    private(set) var kind: Kind
    private(set) var type = CELType.dyn
    /// The function that a call executes.
    private(set) var function: Function?
    /// The signatures of the function that the types of the arguments allow.
    private(set) var overloads: [Function.Overload] = []

    init(_ kind: Kind, at offset: Int) {
        self.kind = kind
        self.offset = offset
        unescapedField = if case .select(_, let field, _, _) = kind { FieldName.unescaped(field) } else { nil }
        depth = 1 + (Self.children(of: kind).map(\.depth).max() ?? 0)
    }

    private static func children(of kind: Kind) -> [Expression] {
        switch kind {
        case .literal, .identifier: []
        case .select(let operand, _, _, _): [operand]
        case .call(_, let target, let arguments): arguments + (target.map { [$0] } ?? [])
        case .list(let elements, _): elements
        case .map(let entries): entries.flatMap { [$0.key, $0.value] }
        case .object(_, let fields): fields.map(\.value)
        case .comprehension(let comprehension): comprehension.parts
        }
    }

    var children: [Expression] { Self.children(of: kind) }

    // Only the checker calls these.
    func set(type: CELType) { self.type = type }
    func set(function: Function) { self.function = function }
    func add(overload: Function.Overload) { overloads.append(overload) }
    func replace(with kind: Kind) { self.kind = kind }

    /// `a.b.c`, if the expression consists only of names.
    var qualifiedName: String? {
        switch kind {
        case .identifier(let name): name
        case .select(let operand, let field, false, false): operand.qualifiedName.map { "\($0).\(field)" }
        default: nil
        }
    }
}

/// A macro over the elements of a list or the keys of a map: `list.all(x, x > 0)`.
struct Comprehension {
    enum Kind: String, CaseIterable {
        case all, exists, existsOne, map, filter, transformList, transformMap, transformMapEntry
        /// `optional.optMap(x, ...)`: applies to the value, if there is one.
        case optMap, optFlatMap
        /// `list.sortBy(x, key)`.
        case sortBy
        /// `cel.bind(x, value, ...)`: gives a value a name.
        case bind
    }

    let kind: Kind
    let range: Expression
    /// One name for elements or keys; or two names, for index or key, and for value.
    let variables: [String]
    let condition: Expression?
    let body: Expression

    var parts: [Expression] { [range, body] + (condition.map { [$0] } ?? []) }
}
