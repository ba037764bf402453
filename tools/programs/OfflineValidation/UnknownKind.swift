import Manifests
import Wire

/// An object whose kind is not served: a mistake, or a custom resource whose definition is not among the files.
struct UnknownKind {
    let finding: Finding

    init(_ manifest: Manifest, served: [MessageType]) {
        let identity: ObjectIdentity = manifest.identity
        let group: String = identity.group
        func finding(_ severity: Finding.Severity, _ field: String, _ message: String, _ suggestion: String?) -> Finding
        {
            Finding(
                rule: severity == .error ? .unknownKind : .missingSchema, severity: severity,
                line: manifest.outline?[field]?.line ?? manifest.origin.line ?? 1, field: field,
                message: message, suggestion: suggestion)
        }
        let message = "no matches for kind \"\(identity.kind)\" in version \"\(identity.apiVersion)\""
        let ofKind: [MessageType] = served.filter { $0.kind == identity.kind }
        let inGroup: [MessageType] = ofKind.filter { $0.group == group }
        let isMisspelled: Bool =
            Spelling.closest(to: group, in: ofKind.filter { !$0.isCustom }.map(\.group)) != nil
            || Spelling.closest(to: identity.kind, in: served.filter { $0.group == group }.map(\.kind)) != nil
        guard !identity.isCustom || !inGroup.isEmpty || isMisspelled else {
            self.finding = finding(
                .warning, "kind", "not checked: \(message)", "add its CustomResourceDefinition to the files")
            return
        }
        let versions: [String] = (inGroup.isEmpty ? ofKind : inGroup).map { "\"\($0.apiVersion)\"" }.sorted()
        if !versions.isEmpty {
            self.finding = finding(.error, "apiVersion", message, "did you mean \(versions.joined(separator: " or "))?")
        } else if Schema.kind(identity.apiVersion, identity.kind)?.resource != nil {
            self.finding = finding(.error, "apiVersion", message, "clusters do not serve it by default")
        } else {
            let meant: String? = Spelling.closest(to: identity.kind, in: served.map(\.kind))
            self.finding = finding(.error, "kind", message, meant.map { "did you mean \"\($0)\"?" })
        }
    }
}
