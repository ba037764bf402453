/// A keyword of JSON Schema or Kubernetes that few nodes have.
///
/// Schemas within `allOf`, `anyOf`, `oneOf` and `not` are nodes like others, but they only constrain values: pruning
/// and defaulting ignore them.
public enum SchemaKeyword: Sendable {
    case maxLength(Int)
    case minLength(Int)
    case pattern(String)
    case format(String)
    case maximum(Double, isExclusive: Bool)
    case minimum(Double, isExclusive: Bool)
    case multipleOf(Double)
    case minItems(Int)
    case maxItems(Int)
    case uniqueItems
    case enumeration([Value])
    case minProperties(Int)
    case maxProperties(Int)
    case required([String])
    case anyOf([SchemaNode.Index])
    case oneOf([SchemaNode.Index])
    case allOf([SchemaNode.Index])
    case not(SchemaNode.Index)
    /// `x-kubernetes-validations`.
    case rules([SchemaRule])
    case listMapKeys([String])
    case defaultValue(Value)
}

/// A rule in CEL: one element of `x-kubernetes-validations`.
public struct SchemaRule: Hashable, Sendable {
    public var rule: String
    public var message: String
    public var messageExpression: String
    /// Reason of the cause in a Status; nil is FieldValueInvalid.
    public var reason: String?
    /// Where an error is reported, below the node: `.spec.x`.
    public var fieldPath: String
    public var optionalOldSelf: Bool?
}

extension SchemaNode {
    /// The position of a node in the same schema.
    public struct Index: Hashable, Sendable {
        let value: Int32
    }

    /// A node that a keyword of this one refers to.
    public subscript(index: Index) -> SchemaNode { SchemaNode(schema: schema, index: index.value) }
}
