import APIErrors
import Manifests
import Wire

/// Turns the server's responses about one object into findings at the lines of their fields.
struct Diagnosis {
    let manifest: Manifest
    /// Nil if the kind is not served.
    let type: MessageType?
    let fieldValidation: FieldValidation
    let policies: PolicyIndex

    /// Longer values are left out of messages.
    private static let shownValueBytesMax = 80

    private var firstLine: Int { manifest.origin.line ?? 1 }

    private func line(of path: String, _ message: String = "") -> Int {
        manifest.outline.map { FieldLocation(path, in: $0).line(for: message) } ?? firstLine
    }

    var duplicates: [Finding] {
        guard let severity = fieldValidation.severity else { return [] }
        return manifest.duplicates.map { path, line in
            Finding(
                severity: severity, line: line, field: path, message: "duplicate field \"\(path)\"",
                suggestion: path == "apiVersion" || path == "kind" ? "separate objects with a line ---" : nil)
        }
    }

    func repetition(of other: Manifest.Origin) -> Finding {
        Finding(
            severity: .warning, line: line(of: "metadata.name"), field: "metadata.name",
            message: "the same object is defined at \(other.file):\(other.line ?? 1)")
    }

    func unusablePrevious(_ error: APIError) -> Finding {
        Finding(
            severity: .warning, line: firstLine,
            message: "checked as a new object, because its previous version is rejected: \(error.message)")
    }

    /// - Parameter error: Why a Namespace cannot have the name that the object refers to.
    func findings(aboutNamespace error: APIError) -> [Finding] {
        let field = "metadata.namespace"
        let messages: [String] = error.details?.causes.filter { $0.field == "metadata.name" }.map(\.message) ?? []
        return (messages.isEmpty ? [error.message] : messages).map { message in
            Finding(severity: .error, line: line(of: field), field: field, message: "\(field): \(message)")
        }
    }

    func hasUnknownFields(_ response: ScratchCluster.Response) -> Bool {
        response.warnings.contains { UnknownField(warning: $0, in: manifest, type: nil) != nil }
    }

    func findings(in response: ScratchCluster.Response) -> [Finding] {
        response.warnings.flatMap(findings(inWarning:)) + (response.error.map(findings(inError:)) ?? [])
    }

    private func findings(inWarning text: String) -> [Finding] {
        // The outline has these with their lines.
        if text.hasPrefix("duplicate field \""), manifest.outline != nil { return [] }
        guard let unknown = UnknownField(warning: text, in: manifest, type: type) else {
            return findings(inText: text, .warning)
        }
        guard let severity = fieldValidation.severity else { return [] }
        return [
            Finding(
                severity: severity, line: unknown.line ?? firstLine, field: unknown.path, message: text,
                suggestion: unknown.suggestion)
        ]
    }

    private func findings(inError error: APIError) -> [Finding] {
        if error.code == 400, let type, !manifest.isProtobuf {
            let (fields, issues) = MalformedField.all(in: manifest.bytes, as: type)
            if !fields.isEmpty { return fields.map(finding(about:)) + issues.flatMap(findings(inWarning:)) }
        }
        let causes: [APIError.Cause] = error.details?.causes ?? []
        guard causes.contains(where: { !$0.field.isEmpty }) else { return findings(inText: error.message, .error) }
        return causes.map { cause in
            // Kubernetes' name for the whole object.
            let field: String = cause.field == "<nil>" ? "" : cause.field
            return Finding(
                severity: .error, line: line(of: field, cause.message), field: field,
                message: field.isEmpty ? cause.message : "\(field): \(cause.message)",
                suggestion: Self.supportedValue(in: cause.message).map { "did you mean \"\($0)\"?" })
        }
    }

    private func finding(about field: MalformedField) -> Finding {
        let isShown = manifest.identity.qualifiedKind != "Secret" && field.value.utf8.count <= Self.shownValueBytesMax
        let value: String = isShown ? "Invalid value: \(field.value): " : ""
        let isScalar: Bool = field.value.first != "{" && field.value.first != "["
        let suggestion: String? =
            if isScalar, field.message.hasSuffix("of type string") {
                "put the value in quotes"
            } else if field.value.first == "\"",
                field.message.contains("of type int") || field.message.hasSuffix("bool")
            {
                "write the value without quotes"
            } else if field.message.contains("quantit") {
                "write a quantity such as 100m, 512Mi or 1G"
            } else if field.message.contains("base64"), field.path.hasPrefix("data.") {
                "use stringData for plain text"
            } else if field.message.contains("unmarshal object"), field.message.contains("of type []") {
                "begin each item of the list with a dash"
            } else { nil }
        return Finding(
            severity: .error, line: line(of: field.path), field: field.path,
            message: "\(field.path): \(value)\(field.message)", suggestion: suggestion)
    }

    /// Locates a message that has no structured field.
    private func findings(inText text: String, _ severity: Finding.Severity) -> [Finding] {
        if let violations = SecurityViolation.all(in: text, of: manifest) {
            return violations.map { violation in
                Finding(
                    severity: severity, line: line(of: violation.path), field: violation.path,
                    message: violation.message)
            }
        }
        let path: String = policies.path(in: text) ?? leadingPath(in: text) ?? ""
        let isAboutVersion: Bool = text.hasPrefix("\(manifest.identity.apiVersion) \(manifest.identity.kind) ")
        return [
            Finding(
                severity: severity, line: line(of: isAboutVersion ? "apiVersion" : path), field: path, message: text)
        ]
    }

    /// Most warnings begin with the path of their field.
    private func leadingPath(in text: String) -> String? {
        let word: Substring = text.prefix { $0 != " " && $0 != ":" && $0 != "," }.drop { $0 == "." }
        let top: Substring = word.prefix { $0 != "." && $0 != "[" }
        return manifest.outline?[String(top)] == nil ? nil : String(word)
    }

    /// Returns the value that was meant in `Unsupported value: "tcp": supported values: "TCP", "UDP"`.
    private static func supportedValue(in message: String) -> String? {
        guard message.hasPrefix("Unsupported value: \"") else { return nil }
        let parts: [Substring] = message.split(separator: "\"", omittingEmptySubsequences: false)
        let quoted: [String] = stride(from: 1, to: parts.count, by: 2).map { String(parts[$0]) }
        return quoted.first.flatMap { Spelling.closest(to: $0, in: quoted.dropFirst()) }
    }
}
