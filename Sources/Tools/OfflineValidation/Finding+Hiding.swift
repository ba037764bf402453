import Manifests
import Wire

extension Finding {
    /// The messages of these rules have only kinds, names, and the paths of files and fields. That of a syntax error
    /// needs ``withoutQuotation(_:)``.
    private static let rulesWithoutValues: Set<Rule> = [
        .syntax, .notAManifest, .missingRenderer, .missingPath, .unlistedFile, .outsideFile, .uncheckedFile,
        .placeholder, .unsetVariable, .unknownKind, .missingSchema, .removedAPI, .unavailableAPI, .deprecatedAPI,
        .unknownField, .duplicateField, .disabledFeature, .notChecked, .duplicateObject, .clientSideApply, .objectSize,
    ]

    /// After these words, a parser, Helm or kustomize quotes a document, which may be a broken Secret.
    private static let quotations: [String] = [
        "unknown anchor", "cannot decode", "cannot unmarshal !!", "document separator", "invalid character",
        "interface {}{", "with config:", "patch from", "[patch: ", "literal source", "]: line [", "in object {",
    ]

    /// Returns a message about a document up to where it quotes that document.
    package static func withoutQuotation(_ message: String) -> String {
        let end: String.Index? = quotations.compactMap { message.firstRange(of: $0)?.upperBound }.min()
        return end.map { "\(message[..<$0]) (hidden)" } ?? message
    }

    /// The finding with its field and its rule in place of a message that can quote a value.
    package var withoutValues: Finding {
        guard !Self.rulesWithoutValues.contains(rule) else { return self }
        var finding: Finding = self
        finding.value = nil
        let summary: String = isAboutUpdate ? "An update cannot make this change" : rule.summary
        finding.message = (field.isEmpty ? "" : "\(field): ") + summary + " (hidden)"
        return finding
    }

    /// The finding without the data of a Secret that the object is or has.
    package func withoutSecrets(of manifest: Manifest) -> Finding {
        guard manifest.mayBeSecret else {
            guard !Self.rulesWithoutValues.contains(rule), !path.hasPrefix("metadata.") else { return self }
            return manifest.content.map { SecretValues.areIn(.map($0)) } == true ? withoutValues : self
        }
        // Without its space, `key:value` is one key.
        if let start = path.firstIndex(where: { ":= ".contains($0) }) {
            let shown: String = "\(path[..<start])(hidden)"
            return Finding(
                rule: rule, severity: severity, line: line, file: file, field: shown,
                message: "\(shown): \(rule.summary)")
        }
        let isPublic: Bool = ["metadata.name", "metadata.labels", "type"].contains { path.hasPrefix($0) }
        return isPublic && manifest.identity.kind == "Secret" ? self : withoutValues
    }
}

extension Manifest {
    /// Whether the object is a Secret, also with a misspelled kind or without the separator from another document.
    var mayBeSecret: Bool { identity.kind.lowercased() == "secret" || isMalformed }

    /// Whether the kind does not tell what the fields are.
    package var isMalformed: Bool {
        duplicates.contains { $0.path == "kind" }
            || identity.apiVersion == "v1" && Schema.kind(identity.apiVersion, identity.kind) == nil
    }
}
