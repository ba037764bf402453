/// A condition on a field of a node. Kubernetes supports metadata.name only.
public struct FieldRequirement: Hashable, Sendable {
    public var field: String
    public var `operator`: LabelRequirement.Operator
    public var values: [String]

    public init(_ field: String, _ operator: LabelRequirement.Operator, _ values: [String]) {
        self.field = field
        self.operator = `operator`
        self.values = values
    }

    public static let nodeNameField = "metadata.name"

    /// Whether the condition is valid: as in Kubernetes, only `In` and `NotIn` with one value.
    var isValid: Bool { (`operator` == .in || `operator` == .notIn) && values.count == 1 }

    /// A field that does not exist counts as empty.
    ///
    /// - Parameter name: nil for a name that the condition does not mention.
    func accepts(nodeNamed name: String?) -> Bool {
        let value = field == Self.nodeNameField ? name : ""
        return (`operator` == .in) == (value == values[0])
    }
}

/// Conditions on a node that must all hold. Matches no node if it has none.
public struct NodeSelectorTerm: Hashable, Sendable {
    public var expressions: [LabelRequirement]
    public var fields: [FieldRequirement]

    public init(_ expressions: [LabelRequirement] = [], fields: [FieldRequirement] = []) {
        self.expressions = expressions
        self.fields = fields
    }

    var canMatch: Bool { !(expressions.isEmpty && fields.isEmpty) && fields.allSatisfy(\.isValid) }

    public func matches(_ node: NodeDescription) -> Bool {
        canMatch && expressions.allSatisfy { $0.accepts(node.labels[$0.key]) }
            && fields.allSatisfy { $0.accepts(nodeNamed: node.name) }
    }

    /// The only node names that this term can match, if it has such a condition. Kubernetes evaluates these
    /// names before all filters.
    var nodeNames: Set<String>? {
        var names: Set<String>?
        for field in fields
        where field.field == FieldRequirement.nodeNameField
            && field.operator == .in
        {
            names = names.map { $0.intersection(field.values) } ?? Set(field.values)
        }
        return names
    }
}

/// A preferred node selector term and its weight (1 to 100).
public struct PreferredTerm: Hashable, Sendable {
    public var weight: Int32
    public var term: NodeSelectorTerm

    public init(weight: Int32, _ term: NodeSelectorTerm) {
        self.weight = weight
        self.term = term
    }
}
