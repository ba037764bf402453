import APIErrors
internal import Wire

/// Text without quotes.
struct Verbatim: BadValue {
    let rendered: String
}

/// A value as JSON; nil is null.
struct JSONValue: BadValue {
    let value: Value?

    init(_ value: Value?) { self.value = value }
    init(_ view: (some FieldValue)?) { value = view?.value }

    var rendered: String {
        guard let value else { return "null" }
        if case .string(let text) = value { return text.goQuoted }
        return value.jsonText
    }
}

/// A message in the format of a Go struct without JSON names: every field, with an initial capital.
struct InternalValue: BadValue {
    let message: Message

    init(_ view: some MessageView) { message = view.tree }

    var rendered: String { Self.text(of: message) }

    private static func text(of message: Message) -> String {
        let members = message.type.fields.map { field in
            "\(Value.string(goName(field.name)).jsonText):\(text(of: message[field.number], field))"
        }
        return "{\(members.joined(separator: ","))}"
    }

    private static func text(of value: Value?, _ field: Field) -> String {
        switch value {
        case .message(let message) where !message.type.name.hasPrefix("kubernetes.meta."):
            return text(of: message)
        case let value?: return value.jsonText
        case nil:
            let isText = field.kind == .string && field.presence != .optional && !field.isList
            return isText ? "\"\"" : "null"
        }
    }

    private static func goName(_ name: String) -> String {
        switch name {
        case "apiGroup": return "APIGroup"
        case "seLinuxOptions": return "SELinuxOptions"
        default: break
        }
        return name.prefix(1).uppercased() + name.dropFirst()
    }
}
