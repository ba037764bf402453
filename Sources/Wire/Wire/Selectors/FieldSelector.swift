/// The values that some fields of an object must have: `?fieldSelector=`.
public struct FieldSelector: Hashable, Sendable {
    /// One condition on one field.
    public struct Requirement: Hashable, Sendable {
        /// `spec.nodeName`.
        public let field: String
        public let value: String
        /// The field must have another value.
        public let isNegated: Bool

        public init(field: String, value: String, isNegated: Bool = false) {
            self.field = field
            self.value = value
            self.isNegated = isNegated
        }
    }

    /// All requirements on one field.
    struct Condition: Hashable, Sendable {
        let field: String
        fileprivate var required: String?
        fileprivate var excluded: TextSet = []

        fileprivate mutating func add(_ requirement: Requirement) {
            if requirement.isNegated {
                excluded.insert(requirement.value)
                return
            }
            // No text has two values.
            if let required, required != requirement.value { excluded.insert(requirement.value) }
            required = requirement.value
        }

        func matches(_ text: String) -> Bool { (required == nil || required == text) && !excluded.contains(text) }
    }

    public let requirements: [Requirement]
    /// One for each field, so that a match reads a field only once.
    private(set) var conditions: [Condition] = []

    public init(_ requirements: [Requirement]) {
        self.requirements = requirements
        for requirement in requirements.sorted(by: { $0.field.precedes($1.field) }) {
            if conditions.last?.field != requirement.field { conditions.append(Condition(field: requirement.field)) }
            conditions[conditions.count - 1].add(requirement)
        }
    }

    public static let everything = FieldSelector([])

    public var isEverything: Bool { requirements.isEmpty }

    /// The value that a field must have, if the selector requires one.
    public func exactValue(of field: String) -> String? {
        requirements.first { $0.field == field && !$0.isNegated }?.value
    }

    /// Whether the selector matches an object. `value(field)` returns the object's fields.
    public func matches(_ value: (String) -> String) -> Bool {
        conditions.allSatisfy { $0.matches(value($0.field)) }
    }
}

extension FieldSelector {
    /// Parses the syntax of `?fieldSelector=`: `metadata.name=a,status.phase!=Running`.
    ///
    /// A `\` precedes `\`, `,` and `=` in values.
    ///
    /// - Throws: ``SelectorError`` in Kubernetes' words.
    public init(parsing text: String) throws(SelectorError) {
        var requirements: [Requirement] = []
        let terms = Self.terms(of: text).sorted { $0.utf8.lexicographicallyPrecedes($1.utf8) }
        for term in terms where !term.isEmpty {
            guard let (field, value, isNegated) = Self.parts(of: term) else {
                throw SelectorError("invalid selector: '\(text)'; can't understand '\(term)'")
            }
            requirements.append(
                Requirement(
                    field: field, value: try Self.unescaped(value), isNegated: isNegated))
        }
        self.init(requirements)
    }

    /// Splits at commas that have no `\` before them. Compares Unicode scalars, as a comma and a
    /// combining accent after it form one `Character`.
    private static func terms(of text: String) -> [Substring] {
        var isEscaped = false
        return text.unicodeScalars.split(omittingEmptySubsequences: false) { scalar in
            defer { isEscaped = scalar == "\\" && !isEscaped }
            return scalar == "," && !isEscaped
        }.map { Substring($0) }
    }

    private static func parts(
        of term: Substring
    ) -> (field: String, value: Substring, isNegated: Bool)? {
        for index in term.utf8.indices {
            for sign in ["!=", "==", "="] where term[index...].utf8.starts(with: sign.utf8) {
                let end = term.utf8.index(index, offsetBy: sign.utf8.count)
                return (String(term[..<index]), term[end...], sign == "!=")
            }
        }
        return nil
    }

    private static func unescaped(_ value: Substring) throws(SelectorError) -> String {
        var result = String.UnicodeScalarView()
        var isEscaped = false
        for scalar in value.unicodeScalars {
            switch scalar {
            case "\\", ",", "=":
                if isEscaped { result.append(scalar) }
                guard scalar == "\\" || isEscaped else {
                    throw SelectorError(
                        "invalid field selector: unescaped character in value: \(scalar.value)")
                }
                isEscaped = !isEscaped
            case _ where isEscaped:
                throw SelectorError(
                    "invalid field selector: invalid escape sequence: \\\(scalar)")
            default: result.append(scalar)
            }
        }
        guard !isEscaped else {
            throw SelectorError("invalid field selector: invalid escape sequence: \\")
        }
        return String(result)
    }
}

extension FieldSelector: CustomStringConvertible {
    /// In the syntax of `?fieldSelector=`.
    public var description: String {
        requirements.map { requirement in
            var value = ""
            for scalar in requirement.value.unicodeScalars {
                if scalar == "\\" || scalar == "," || scalar == "=" { value += "\\" }
                value.unicodeScalars.append(scalar)
            }
            return "\(requirement.field)\(requirement.isNegated ? "!=" : "=")\(value)"
        }.joined(separator: ",")
    }
}
