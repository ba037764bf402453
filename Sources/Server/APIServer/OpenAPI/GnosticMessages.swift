import Wire

/// How gnostic encodes a JSON value as protobuf.
indirect enum GnosticShape: Sendable {
    case text, flag
    /// An integer, or any number as a double.
    case whole, number
    /// Any value, as the YAML text of a wrapper message.
    case yaml
    case list(GnosticShape)
    /// A JSON object with arbitrary keys: a list of messages with name (1) and value (2).
    case named(GnosticShape)
    /// A value in this field of a wrapper message.
    case within(Int, GnosticShape)
    case message(GnosticMessage)
    /// A parameter, whose message type depends on its `in`.
    case parameter

    /// A `ParametersItem` contains a `Parameter` (1), which contains a body parameter (1) or another one (2).
    static func parameter(in place: Value?) -> GnosticShape {
        switch place {
        case .string("body"): .within(1, .within(1, .message(.bodyParameter)))
        case .string("query"): .within(1, .within(2, .within(3, .message(.queryParameter))))
        case .string("path"): .within(1, .within(2, .within(4, .message(.pathParameter))))
        default: preconditionFailure("a parameter that is nowhere")
        }
    }
}

/// A message of gnostic: the fields for the members of a JSON object, by name.
///
/// Contains only members that the server's documents use.
struct GnosticMessage: Sendable {
    enum Name: Sendable {
        case info, pathItem, operation, response, schema
        case bodyParameter, queryParameter, pathParameter
    }

    typealias Fields = [String: (number: Int, shape: GnosticShape)]

    let name: Name

    static let info = GnosticMessage(name: .info)
    static let pathItem = GnosticMessage(name: .pathItem)
    static let operation = GnosticMessage(name: .operation)
    static let response = GnosticMessage(name: .response)
    static let schema = GnosticMessage(name: .schema)
    static let bodyParameter = GnosticMessage(name: .bodyParameter)
    static let queryParameter = GnosticMessage(name: .queryParameter)
    static let pathParameter = GnosticMessage(name: .pathParameter)

    var fields: Fields {
        switch name {
        case .info: Self.infoFields
        case .pathItem: Self.pathItemFields
        case .operation: Self.operationFields
        case .response: Self.responseFields
        case .schema: Self.schemaFields
        case .bodyParameter: Self.bodyParameterFields
        case .queryParameter: Self.queryParameterFields
        case .pathParameter: Self.pathParameterFields
        }
    }

    /// The field for members that begin with `x-`; nil if the documents have none.
    var extensions: Int? {
        switch name {
        case .operation: 13
        case .schema: 31
        default: nil
        }
    }

    private static let infoFields: Fields = ["title": (1, .text), "version": (2, .text)]

    private static let pathItemFields: Fields = [
        "get": (2, .message(.operation)), "put": (3, .message(.operation)),
        "post": (4, .message(.operation)), "delete": (5, .message(.operation)),
        "options": (6, .message(.operation)), "head": (7, .message(.operation)),
        "patch": (8, .message(.operation)), "parameters": (9, .list(.parameter)),
    ]

    private static let operationFields: Fields = [
        "tags": (1, .list(.text)), "operationId": (5, .text), "produces": (6, .list(.text)),
        "consumes": (7, .list(.text)), "parameters": (8, .list(.parameter)),
        "responses": (9, .within(1, .named(.within(1, .message(.response))))),
        "schemes": (10, .list(.text)),
    ]

    private static let responseFields: Fields = [
        "description": (1, .text), "schema": (2, .within(1, .message(.schema))),
    ]

    private static let schemaFields: Fields = [
        "$ref": (1, .text), "format": (2, .text), "title": (3, .text), "description": (4, .text), "default": (5, .yaml),
        "multipleOf": (6, .number), "maximum": (7, .number), "exclusiveMaximum": (8, .flag), "minimum": (9, .number),
        "exclusiveMinimum": (10, .flag), "maxLength": (11, .whole), "minLength": (12, .whole), "pattern": (13, .text),
        "maxItems": (14, .whole), "minItems": (15, .whole), "uniqueItems": (16, .flag), "maxProperties": (17, .whole),
        "minProperties": (18, .whole), "required": (19, .list(.text)), "enum": (20, .list(.yaml)),
        "additionalProperties": (21, .within(1, .message(.schema))),
        "type": (22, .within(1, .text)), "items": (23, .within(1, .message(.schema))),
        "properties": (25, .within(1, .named(.message(.schema)))),
    ]

    private static let bodyParameterFields: Fields = [
        "name": (2, .text), "in": (3, .text), "required": (4, .flag),
        "schema": (5, .message(.schema)),
    ]

    private static let queryParameterFields: Fields = [
        "in": (2, .text), "name": (4, .text), "type": (6, .text), "uniqueItems": (20, .flag),
    ]

    private static let pathParameterFields: Fields = [
        "required": (1, .flag), "in": (2, .text), "name": (4, .text), "type": (5, .text),
        "uniqueItems": (19, .flag),
    ]
}
