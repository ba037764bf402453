import Encodings
public import Wire

/// A value during the evaluation of an expression.
public enum CELValue: Sendable {
    case null
    case bool(Bool)
    case int(Int64)
    case uint(UInt64)
    case double(Double)
    case string(String)
    case bytes([UInt8])
    /// In nanoseconds.
    case duration(Int64)
    indirect case timestamp(ZonedTime)
    indirect case list(CELList)
    indirect case map(CELMap)
    indirect case optional(CELValue?)
    case type(CELType)
    indirect case quantity(CELQuantity)
    indirect case url(WebURL)
    indirect case ip(IPAddress)
    indirect case cidr(AddressRange)
    indirect case semver(SemanticVersion)
    indirect case format(NamedFormat)
    /// An object that the expression has created.
    indirect case object(CELObject)
    /// A question about the rights of a user, or a part of one.
    indirect case authorization(AuthorizationQuestion)
    indirect case decision(AuthorizationDecision)

    /// The result of `type(x)`.
    var type: CELType {
        switch self {
        case .null: .null
        case .bool: .bool
        case .int: .int
        case .uint: .uint
        case .double: .double
        case .string: .string
        case .bytes: .bytes
        case .duration: .duration
        case .timestamp: .timestamp
        case .list: .list(.dyn)
        case .map: .map(.dyn, .dyn)
        case .optional: .optional(.dyn)
        case .type: .type(.dyn)
        case .quantity: .opaque(.quantity)
        case .url: .opaque(.url)
        case .ip: .opaque(.ip)
        case .cidr: .opaque(.cidr)
        case .semver: .opaque(.semver)
        case .format: .opaque(.format)
        case .object(let object): object.celType
        case .authorization(let question): .opaque(question.stage.type)
        case .decision: .opaque(.decision)
        }
    }

    /// The size that determines the cost of operations.
    var size: Int {
        switch self {
        case .string(let text): text.utf8.count { !UTF8.isContinuation($0) }
        case .bytes(let bytes): bytes.count
        case .list(let list): list.count
        case .map(let map): map.count
        case .optional(let value?): value.size
        case .ip(let address): address.bytes.count
        case .cidr(let range): range.address.bytes.count
        default: 1
        }
    }
}

extension CELValue {
    /// Converts a value of free-form JSON.
    ///
    /// - Parameter node: Its schema; nil if there is none, so that the type follows from the value.
    /// - Throws: An error if the value does not match its schema, or if an integer is written as `1.0`.
    public init(_ value: Value, _ node: SchemaNode? = nil, isResource: Bool = false) throws(EvaluationError) {
        switch value {
        case .null:
            if let node, !node.isNullable, node.kind != .any {
                throw EvaluationError("invalid data, got null for schema with nullable=false")
            }
            self = .null
        case .bool(let bool): self = .bool(bool)
        case .int(let int): self = node?.kind == .number ? .double(Double(int)) : .int(int)
        case .double where node?.kind == .integer: throw EvaluationError("invalid data, expected int, got float64")
        case .double where node?.kind == .intOrString:
            throw EvaluationError("invalid data, expected XIntOrString value to be either a string or integer")
        case .double(let double): self = .double(double)
        case .string(let text): self = try Self.text(text, node)
        case .list(let list): self = .list(CELList(list, node))
        case .map(let map): self = .map(CELMap(map, node, isResource: isResource || node?.isEmbeddedResource ?? false))
        case .timestamp(let time): self = .timestamp(ZonedTime(time))
        case .bytes(let bytes): self = .bytes(bytes)
        case .message: throw EvaluationError("invalid data, expected free-form JSON")
        }
    }

    /// Creates a map with string keys.
    public init(fields: [String: CELValue]) { self = .map(CELMap(fields: fields)) }

    private static func text(_ text: String, _ node: SchemaNode?) throws(EvaluationError) -> CELValue {
        guard let node, node.kind == .string, let format = node.textFormat else { return .string(text) }
        switch format {
        case "duration":
            guard let duration = GoDuration(schemaFormat: text) else {
                throw EvaluationError("Invalid duration \(text.quotedForCEL)")
            }
            return .duration(duration.nanoseconds)
        case "date", "date-time":
            guard let time = try? ZonedTime(parsing: format == "date" ? text + "T00:00:00Z" : text) else {
                throw EvaluationError("Invalid \(format) formatted string \(text.quotedForCEL)")
            }
            return .timestamp(time)
        case "byte":
            // Kubernetes validates the field in the standard alphabet, but decodes it in the URL-safe one.
            var offset: Int? = Array(text.utf8).firstIndex { $0 == UInt8(ascii: "+") || $0 == UInt8(ascii: "/") }
            switch Base64.decode(utf8: text.utf8) {
            case .success(let bytes): if offset == nil { return .bytes(bytes) }
            case .failure(let error): offset = error.offset
            }
            throw EvaluationError(
                "Invalid byte formatted string \(text): illegal base64 data at input byte \(offset ?? 0)")
        default: return .string(text)
        }
    }
}

extension String {
    /// The text in the format of Go's `%q`.
    var quotedForCEL: String { goQuoted(self) }
}

extension CELValue {
    /// The levels of containers that expressions have built. The data below them has its own limit.
    var depth: Int {
        switch self {
        case .list(let list): list.depth
        case .map(let map): map.depth
        case .object(let object): object.depth
        case .optional(let value?): value.depth + 1
        default: 0
        }
    }

    /// The size of a string or of bytes, in constant time; 0 for other values.
    var textBytes: Int {
        switch self {
        case .string(let text): text.utf8.count
        case .bytes(let bytes): bytes.count
        default: 0
        }
    }
}
