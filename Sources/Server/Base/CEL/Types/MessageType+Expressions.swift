public import Wire

/// The types of whole objects in expressions, as Kubernetes derives them from its OpenAPI schema.
extension MessageType {
    /// The type of a field by its name in JSON; nil if there is none.
    func fieldType(_ name: String) -> CELType? {
        if isKind, name == "apiVersion" || name == "kind" { return .string }
        if let field = field(name), !field.isInline { return field.expressionType }
        if let structure { return structure.root.field(name).flatMap { CELType(of: $0) } }
        for field in fields where field.isInline {
            if let type = field.type?.fieldType(name) { return type }
        }
        return nil
    }
}

extension Field {
    fileprivate var expressionType: CELType? {
        let element: CELType
        switch kind {
        case .string, .quantity, .duration, .intOrString: element = .string
        case .bool: element = .bool
        case .int32, .int64: element = .int
        case .double: element = .double
        case .bytes: element = .bytes
        case .time, .microTime: element = .timestamp
        case .items: element = .list(.string)
        case .message:
            guard let type else { return nil }
            element = type.form == .fields ? .object(ObjectType(source: .message(type))) : .dyn
        case .raw: element = .dyn
        case .content: return nil
        }
        return isMap ? .map(.string, element) : isList ? .list(element) : element
    }
}

extension CELType {
    /// The type of the objects of a kind.
    public init(of type: MessageType) { self = .object(ObjectType(source: .message(type))) }
}
