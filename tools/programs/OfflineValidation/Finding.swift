import Manifests

/// An error or a warning about a line of a file.
package struct Finding: Hashable, Sendable {
    package enum Severity: String, Sendable {
        /// The API server would reject the object.
        case error
        case warning
    }

    package var severity: Severity
    package var line: Int
    /// The path of the field; empty if the finding is about the whole object.
    package var field = ""
    /// In the server's words, with the field.
    package var message: String
    package var suggestion: String?
}

/// The result for one object, or for a part of a file that is no object.
package struct Verdict: Sendable {
    package let origin: Manifest.Origin
    /// Nil if there is no object.
    package let identity: ObjectIdentity?
    /// In the order of their lines.
    package var findings: [Finding] = []
    /// Whether the schema of the object was missing.
    package var isSkipped = false
}

/// What to do about unknown and duplicate fields, as in kubectl's `--validate`.
package enum FieldValidation: String, CaseIterable, Sendable {
    case strict, warn, ignore

    var severity: Finding.Severity? {
        switch self {
        case .strict: .error
        case .warn: .warning
        case .ignore: nil
        }
    }
}
