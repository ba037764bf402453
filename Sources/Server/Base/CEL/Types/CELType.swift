/// The type of an expression.
public indirect enum CELType: Hashable, Sendable {
    /// Checked at run time.
    case dyn
    /// The type of an invalid expression. It is compatible with all types, so that an error is reported only once.
    case error
    case null, bool, int, uint, double, string, bytes, duration, timestamp
    case list(CELType)
    case map(CELType, CELType)
    case optional(CELType)
    case type(CELType)
    /// An object whose fields are known.
    case object(ObjectType)
    /// A type with its own functions, such as a quantity or a URL.
    case opaque(OpaqueType)
    /// A type parameter in the signature of a function.
    case parameter(String)
    /// A type variable whose type is not known yet.
    case variable(Int)

    /// Types of Kubernetes' libraries.
    public enum OpaqueType: String, Sendable {
        case quantity = "kubernetes.Quantity", url = "kubernetes.URL", ip = "net.IP", cidr = "net.CIDR"
        case semver = "kubernetes.Semver", format = "kubernetes.NamedFormat"
        case authorizer = "kubernetes.authorization.Authorizer", pathCheck = "kubernetes.authorization.PathCheck"
        case groupCheck = "kubernetes.authorization.GroupCheck"
        case resourceCheck = "kubernetes.authorization.ResourceCheck", decision = "kubernetes.authorization.Decision"
    }

    /// The type parameters, such as the element type of a list.
    var parameters: [CELType] {
        switch self {
        case .list(let item), .optional(let item), .type(let item): [item]
        case .map(let key, let value): [key, value]
        default: []
        }
    }
}

extension CELType: CustomStringConvertible {
    /// The name in the errors of cel-go's checker.
    public var description: String {
        switch self {
        case .dyn: "dyn"
        case .error: "!error!"
        case .null: "null"
        case .bool: "bool"
        case .int: "int"
        case .uint: "uint"
        case .double: "double"
        case .string: "string"
        case .bytes: "bytes"
        case .duration: "duration"
        case .timestamp: "timestamp"
        case .list(let item): "list(\(item))"
        case .map(let key, let value): "map(\(key), \(value))"
        case .optional(let value): "optional_type(\(value))"
        case .type(let value): "type(\(value))"
        case .object(let type): type.name
        case .opaque(let type): type.rawValue
        case .parameter(let name): name
        case .variable(let number): "_var\(number)"
        }
    }

    /// The name in expressions: `google.protobuf.Duration`.
    var declaredName: String {
        switch self {
        case .duration: "google.protobuf.Duration"
        case .timestamp: "google.protobuf.Timestamp"
        case .null: "null_type"
        case .list(let item): "list(\(item.declaredName))"
        case .map(let key, let value): "map(\(key.declaredName), \(value.declaredName))"
        case .optional(let value): "optional_type(\(value.declaredName))"
        case .type(let value): "type(\(value.declaredName))"
        default: description
        }
    }

    /// The name in `string(type(x))` and comparisons, without type parameters.
    var plainName: String {
        switch self {
        case .list: "list"
        case .map, .object: "map"
        case .optional: "optional_type"
        case .type: "type"
        default: declaredName
        }
    }
}
