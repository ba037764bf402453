public import Wire

/// An invalid value that an error can contain.
public protocol BadValue {
    var rendered: String { get }
    /// Nil if the value is not a string.
    var rejectedString: String? { get }
}

extension BadValue {
    public var rejectedString: String? { nil }
}

extension String: BadValue {
    public var rendered: String { goQuoted }
    public var rejectedString: String? { self }
}

extension Int: BadValue {
    public var rendered: String { String(self) }
}

extension Bool: BadValue {
    public var rendered: String { self ? "true" : "false" }
}

extension [String]: BadValue {
    public var rendered: String { Value.list(map(Value.string)).jsonText }
}

/// A value that Kubernetes omits from its message.
public struct Omitted: BadValue {
    public let rendered = ""

    public init() {}
}

extension Value {
    /// The value in the format of Go's encoding/json.
    public var jsonText: String { String(decoding: json, as: UTF8.self) }
}

extension String {
    /// The text in the format of Go's `%q`.
    public var goQuoted: String { quoted }
}
