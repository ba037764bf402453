import Wire
import Manifests

/// An error or a warning about a line of a file.
package struct Finding: Hashable, Sendable {
    package enum Severity: String, Sendable {
        /// The API server would reject the object, or the object would never reach it.
        case error
        case warning
    }

    package var rule: Rule
    package var severity: Severity
    package var line: Int
    /// Is set if the line is not in the object's file, but in a patch.
    package var file: String?
    /// Kubernetes' path of the field; empty if the finding is about the whole object.
    package var field: String
    /// The path of the value as it is written in the manifest: `metadata.labels.app` for the field `metadata.labels`.
    package var path: String
    /// The reason of a field error, such as `FieldValueInvalid`, or the name of the policy, LimitRange, Pod Security
    /// check or feature gate. Empty if the rule says it all.
    package var cause: String = ""
    /// The rejected value, if it is a string.
    package var value: String?
    /// In the server's words, with the field.
    package var message: String
    package var suggestion: String?
    /// Whether the object would be accepted as a new one, but not in place of its previous version.
    package var isAboutUpdate: Bool = false
    /// The number of further units that have the finding.
    package var otherUnitCount: Int = 0
    /// Whether it is a warning only because something that Martlet does not see may repair the object.
    package var isExcused = false

    /// Whether it says that something is not checked, which fails by default.
    package var isUnchecked: Bool { isExcused || Rule.unchecked.contains(rule) }

    package init(
        rule: Rule, severity: Severity, line: Int, file: String? = nil, field: String = "", message: String,
        suggestion: String? = nil
    ) {
        self.rule = rule
        self.severity = severity
        self.line = line
        self.file = file
        self.field = field
        path = field
        self.message = message
        self.suggestion = suggestion
    }
}

extension Manifest {
    /// Returns a finding at the line of a field.
    package func finding(
        _ rule: Rule, _ severity: Finding.Severity, at field: String = "", _ message: String, suggestion: String? = nil
    ) -> Finding {
        var finding = Finding(
            rule: rule, severity: severity, line: origin.line ?? 1, field: field, message: message,
            suggestion: suggestion)
        if let location = outline.map({ FieldLocation(field, in: $0) }) {
            finding.line = location.node.line
            finding.path = location.path
        }
        return finding
    }
}

/// The result for one object, or for a part of a file that is no object.
package struct Verdict: Sendable {
    package var origin: Manifest.Origin
    /// Nil if there is no object.
    package var identity: ObjectIdentity?
    /// In the order of their lines.
    package var findings: [Finding] = []
    /// Whether the object lacks a schema or has excused errors, or the part is not rendered.
    package var isSkipped = false
    /// Whether it is about a Component or a file with patch directives, which nothing can apply alone.
    package var isUnused = false
    /// The chart or the kustomization that has rendered the object.
    package var unit: String?

    package init(origin: Manifest.Origin, identity: ObjectIdentity?, findings: [Finding] = []) {
        self.origin = origin
        self.identity = identity
        self.findings = findings
    }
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
