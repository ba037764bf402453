public import Wire

/// One reason for an error or a warning about an object. Responses have only its text; code reads the other properties.
public struct Diagnostic: Hashable, Sendable {
    public enum Cause: Hashable, Sendable {
        case unknownField, duplicateField
        case validation(FieldError.Kind)
        case deprecatedAPI, deprecated
        /// The field has no effect.
        case ignored
        /// The value is valid, but probably a mistake.
        case suspicious
        case podSecurity(check: String)
        case policy(name: String)
        case limitRange(name: String)
    }

    /// What helps to find and correct a value.
    public struct Hints: Hashable, Sendable {
        /// The path of the value, if Kubernetes reports another one.
        public var path: String?
        /// The rejected value, if it is a string.
        public var value: String?
        public var supportedValues: [String] = []
        /// The feature gate whose other state accepts the value.
        public var featureGate: String?

        public init() {}
    }

    public let cause: Cause
    /// `spec.containers[0].name`; empty for the whole object.
    public let field: String
    /// In Kubernetes' words.
    public let text: String
    public var hints: Hints = Hints()

    public init(_ cause: Cause, field: String, text: String) {
        self.cause = cause
        self.field = field
        self.text = text
    }

    /// For the usual text, `field: detail`.
    ///
    /// - Parameter path: As in ``Hints/path``.
    public init(_ cause: Cause, at field: String, _ detail: String, path: String? = nil) {
        self.init(cause, field: field, text: "\(field): \(detail)")
        hints.path = path
    }

    public init(_ error: FieldError) {
        // Kubernetes' name for the whole object.
        let field = error.field == "<nil>" ? "" : error.field
        self.init(.validation(error.type), field: field, text: field.isEmpty ? error.message : error.description)
        hints = error.hints
    }

    /// Returns one diagnostic for each field.
    public static func all(in issue: DecodingIssue) -> [Diagnostic] {
        switch issue {
        case .unknownField(let path): [Diagnostic(.unknownField, field: path, text: issue.text)]
        case .duplicateField(let path): [Diagnostic(.duplicateField, field: path, text: issue.text)]
        case .duplicateKeys(let keys): keys.map { Diagnostic(.duplicateField, field: "", text: $0) }
        }
    }
}
