import Manifests
import Wire

/// An object whose kind is not served: a mistake, or a custom resource without a definition.
package struct UnknownKind {
    let finding: Finding

    private static let builtInTypes: [String: [MessageType]] = Dictionary(grouping: Schema.resourceTypes, by: \.kind)

    init(_ manifest: Manifest, served: [MessageType]) {
        let identity: ObjectIdentity = manifest.identity
        let group: String = identity.group
        func error(_ field: String, _ suggestion: String?) -> Finding {
            manifest.finding(.unknownKind, .error, at: field, Self.message(identity), suggestion: suggestion)
        }
        // A cluster may have other kinds of the group, with similar names.
        let isDefined: Bool = served.contains {
            $0.group == group && $0.kind.lowercased() == identity.kind.lowercased()
        }
        guard isDefined || !Self.canBeDefined(identity) else {
            finding = Self.missingSchema(of: manifest, similarKind: nil)
            return
        }
        let ofKind: [MessageType] = served.filter { $0.kind == identity.kind }
        let inGroup: [MessageType] = ofKind.filter { $0.group == group }
        let versions: [String] = (inGroup.isEmpty ? ofKind : inGroup).map { "\"\($0.apiVersion)\"" }.sorted()
        if !versions.isEmpty {
            finding = error("apiVersion", "did you mean \(versions.joined(separator: " or "))?")
        } else if Schema.kind(identity.apiVersion, identity.kind)?.resource != nil {
            finding = error("apiVersion", "clusters do not serve it by default")
        } else {
            let meant: String? = Spelling.closest(to: identity.kind, in: served.map(\.kind))
            finding = error("kind", meant.map { "did you mean \"\($0)\"?" })
        }
    }

    /// Whether a definition can provide the kind. Its names are then safe as parts of a path or a URL.
    package static func canBeDefined(_ identity: ObjectIdentity) -> Bool {
        guard identity.isCustom, KindHistory.of(identity) == nil else { return false }
        let group: String = identity.group
        let labels: [Substring] =
            group.split(separator: ".", omittingEmptySubsequences: false)
            + [identity.apiVersion.dropFirst(group.count + 1), identity.kind.lowercased()[...]]
        return group.count <= 253 && labels.allSatisfy(isLabel)
            && Spelling.closest(to: group, in: builtInTypes[identity.kind]?.map(\.group) ?? []) == nil
    }

    package static func missingSchema(of manifest: Manifest, similarKind: String?) -> Finding {
        let remedy = "pass its CustomResourceDefinition or a catalog with --schemas"
        return manifest.finding(
            .missingSchema, .warning, at: "kind", "not checked: \(message(manifest.identity))",
            suggestion: similarKind.map { "if you did not mean \"\($0)\", \(remedy)" } ?? remedy)
    }

    private static func isLabel(_ text: Substring) -> Bool {
        (1...63).contains(text.count) && text.allSatisfy { $0.isASCII && ($0.isLowercase || $0.isNumber || $0 == "-") }
    }

    private static func message(_ identity: ObjectIdentity) -> String {
        "no matches for kind \"\(identity.kind)\" in version \"\(identity.apiVersion)\""
    }
}
