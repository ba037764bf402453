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

    var rejectedString: String? { value?.asString }

    var rendered: String {
        guard let value else { return "null" }
        if case .string(let text) = value { return text.goQuoted }
        return value.jsonText
    }
}
