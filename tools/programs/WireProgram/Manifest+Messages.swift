import APIErrors
import CommandSupport
import Manifests
import Wire

extension Manifest.Origin {
    /// `web.yaml, line 14`
    var place: String {
        guard let line else { return "\(file): object \(number)" }
        return "\(file), line \(line)" + (item.map { ", item \($0)" } ?? "")
    }

    /// `web.yaml: document 2, line 14`
    var documentPlace: String { line.map { "\(file): document \(number), line \($0)" } ?? place }
}

extension CommandError {
    init(_ problem: ManifestProblem, at place: String) {
        let advice: String = problem.suggestion.map { " (\($0))" } ?? ""
        if case .syntax(let failure?) = problem.cause {
            self.init(.data, "\(problem.origin.file): \(failure)\(advice)")
        } else {
            self.init(.data, "\(place): \(problem.message)\(advice)")
        }
    }
}

extension Manifest {
    /// A server would store the encrypted values as they are.
    static let encryptionProblem: String =
        "it is encrypted with SOPS: pipe the output of `sops decrypt` into this command"

    /// The duplicate keys, in the words of strict validation.
    var duplicateIssues: [String] { duplicates.map { "duplicate field \"\($0.path)\"" } }

    func namespaceMismatch(_ namespace: String) -> String {
        "its namespace \"\(identity.namespace)\" does not match --namespace \"\(namespace)\""
    }

    /// Returns the first unknown field for which a server has rejected an apply. Only the message names it.
    func undeclaredField(_ outcome: WriteOutcome) -> UnknownField? {
        if let start = outcome.message.firstRange(of: "strict decoding error: ") {
            let first: String = outcome.message[start.upperBound...].split(separator: ", ").first.map(String.init) ?? ""
            return UnknownField(warning: first, in: self, type: Schema.kind(identity.apiVersion, identity.kind))
        }
        guard let end = outcome.message.firstRange(of: ": field not declared in schema"),
            let path = outcome.message[..<end.lowerBound].split(separator: " .").dropFirst().last
        else { return nil }
        return UnknownField(path: String(path), in: self, type: Schema.kind(identity.apiVersion, identity.kind))
    }

    /// Returns the line of the field that a server has rejected; nil if the rejection is about no field.
    func faultLine(_ outcome: WriteOutcome) -> Int? {
        guard let outline else { return nil }
        if outcome.code == 422, let cause = outcome.causes.first(where: { !$0.field.isEmpty }) {
            return FieldLocation(cause.field, in: outline).line(for: cause.message)
        }
        if let conflict = outcome.conflicts.first { return FieldLocation(conflict.field, in: outline).node.line }
        if let field = undeclaredField(outcome) { return field.line }
        // A server names no field for a value of the wrong type. An apply gets 500 for it.
        guard outcome.code == 400 || outcome.code == 500, let type = Schema.kind(identity.apiVersion, identity.kind)
        else { return nil }
        return MalformedField.all(in: bytes, as: type).fields.first.map {
            FieldLocation($0.path, in: outline).node.line
        }
    }

    /// Adds the line and a suggestion to a message about an unknown or duplicate field.
    func located(_ issue: String) -> String {
        if let index = duplicateIssues.firstIndex(of: issue) { return "\(issue) (line \(duplicates[index].line))" }
        let type: MessageType? = Schema.kind(identity.apiVersion, identity.kind)
        guard let field = UnknownField(warning: issue, in: self, type: type), let line = field.line else {
            return issue
        }
        return "\(issue) (line \(line)\(field.suggestion.map { "; \($0)" } ?? ""))"
    }
}
