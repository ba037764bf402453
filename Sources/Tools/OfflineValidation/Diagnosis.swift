import APIErrors
import Kubernetes
import Manifests
import Wire

/// Turns the server's diagnostics about one object into findings at the lines of their fields.
struct Diagnosis {
    let manifest: Manifest
    /// Nil if the kind is not served.
    let type: MessageType?
    let settings: Validator.Settings

    /// Longer values are left out of messages.
    private static let shownValueBytesMax = 80

    var dialect: [Finding] {
        manifest.kubectlProblem.map { [Finding(rule: .syntax, severity: .error, line: $0.line, message: $0.problem)] }
            ?? []
    }

    var duplicates: [Finding] {
        guard let severity = settings.fieldValidation.severity else { return [] }
        return manifest.duplicates.map { path, line in
            // kubectl and Helm send only the last value, so the server rejects nothing. But a whole object is lost.
            let losesObject = path == "apiVersion" || path == "kind"
            return Finding(
                rule: .duplicateField, severity: losesObject ? severity : .warning, line: line, field: path,
                message: DecodingIssue.duplicateField(path).text,
                suggestion: losesObject ? "separate objects with a line ---" : nil)
        }
    }

    func repetition(of other: Manifest.Origin) -> Finding {
        manifest.finding(
            .duplicateObject, .warning, at: "metadata.name",
            "the same object is defined at \(other.file):\(other.line ?? 1)")
    }

    func unusablePrevious(_ error: APIError) -> Finding {
        // The message can quote a value.
        let reason = manifest.identity.qualifiedKind == "Secret" ? "" : ": \(error.message)"
        return manifest.finding(
            .unusablePrevious, .warning, "checked as a new object, because its previous version is rejected\(reason)")
    }

    /// - Parameter error: Why a Namespace cannot have the name that the object refers to.
    func findings(aboutNamespace error: APIError) -> [Finding] {
        let messages: [String] = error.details?.causes.filter { $0.field == "metadata.name" }.map(\.message) ?? []
        return (messages.isEmpty ? [error.message] : messages).compactMap { message in
            var diagnostic = Diagnostic(.validation(.invalid), at: "metadata.namespace", message)
            diagnostic.hints.value = error.details?.name
            return finding(about: diagnostic, .error)
        }
    }

    func findings(about errors: [FieldError]) -> [Finding] {
        errors.compactMap { finding(about: Diagnostic($0), .error) }
    }

    func findings(in response: ScratchCluster.Response) -> [Finding] {
        var errors = response.error.map(findings(inError:)) ?? []
        for index in errors.indices { errors[index].isAboutUpdate = response.isRejectedUpdate }
        return response.warnings.compactMap { finding(about: $0, .warning) } + errors
    }

    /// Returns nil for an unknown or duplicate field that is not reported.
    func finding(about diagnostic: Diagnostic, _ severity: Finding.Severity) -> Finding? {
        // The outline has these with their lines.
        if diagnostic.cause == .duplicateField, manifest.outline != nil { return nil }
        let isOfDecoding = diagnostic.cause == .unknownField || diagnostic.cause == .duplicateField
        guard let severity = isOfDecoding ? settings.fieldValidation.severity : severity else { return nil }
        var finding = Finding(
            rule: diagnostic.cause.rule, severity: severity, line: manifest.origin.line ?? 1, field: diagnostic.field,
            message: diagnostic.text, suggestion: suggestion(for: diagnostic))
        finding.cause = diagnostic.cause.name
        finding.value = diagnostic.hints.value
        guard let outline = manifest.outline else { return finding }
        let location = FieldLocation(diagnostic.hints.path ?? diagnostic.field, in: outline)
            .narrowed(to: diagnostic.hints.value, isRepeated: diagnostic.cause == .validation(.duplicate))
        finding.line = location.node.line
        finding.path = location.path
        return finding
    }

    private func suggestion(for diagnostic: Diagnostic) -> String? {
        let hints = diagnostic.hints
        if diagnostic.cause == .unknownField {
            return UnknownField(path: diagnostic.field, in: manifest, type: type).suggestion
        }
        if let gate = hints.featureGate { return settings.target.advice(about: gate) }
        return hints.value.flatMap { Spelling.closest(to: $0, in: hints.supportedValues) }.map {
            "did you mean \"\($0)\"?"
        }
    }

    private func findings(inError error: APIError) -> [Finding] {
        if !error.diagnostics.isEmpty { return error.diagnostics.compactMap { finding(about: $0, .error) } }
        if error.code == 400, let type, !manifest.isProtobuf {
            let (fields, issues) = MalformedField.all(in: manifest.bytes, as: type)
            let others = issues.flatMap(Diagnostic.all).compactMap { finding(about: $0, .warning) }
            if !fields.isEmpty { return fields.map(finding(about:)) + others }
        }
        let causes: [APIError.Cause] = error.details?.causes.filter { !$0.field.isEmpty } ?? []
        guard !causes.isEmpty else { return [manifest.finding(.rejected, .error, error.message)] }
        return causes.compactMap { cause in
            let kind = FieldError.Kind(rawValue: cause.reason) ?? .invalid
            return finding(about: Diagnostic(.validation(kind), at: cause.field, cause.message), .error)
        }
    }

    private func finding(about field: MalformedField) -> Finding {
        let isSecret = type === CoreV1.Secret.messageType
        let isShown = !isSecret && field.value.utf8.count <= Self.shownValueBytesMax
        let value: String = isShown ? "Invalid value: \(field.value): " : ""
        // The first character of JSON tells its type.
        let suggestion: String? =
            switch (field.expected, field.value.first) {
            case (.list, "{"): "begin each item of the list with a dash"
            case (.value(.quantity), _): "write a quantity such as 100m, 512Mi or 1G"
            case (_, "{"), (_, "["): nil
            case (.value(.string), _): "put the value in quotes"
            case (.value(.int32), "\""), (.value(.int64), "\""), (.value(.bool), "\""): "write the value without quotes"
            case (.value(.bytes), _) where isSecret: "use stringData for plain text"
            default: nil
            }
        var finding = manifest.finding(
            .wrongType, .error, at: field.path, "\(field.path): \(value)\(field.message)", suggestion: suggestion)
        if isShown { finding.value = manifest.outline.flatMap { FieldLocation(field.path, in: $0).node.text } }
        return finding
    }
}
