import Manifests
import OfflineValidation
import Wire

/// A CustomResourceDefinition that objects are checked against.
final class Definition {
    let manifest: Manifest
    /// The kind with its group, in lowercase.
    let key: String
    private(set) lazy var servedVersions: [String] =
        manifest.content?.maps("spec", "versions").filter { $0["served"] == .bool(true) }.map { $0.text("name") } ?? []
    let file: Path

    static let qualifiedKind = "CustomResourceDefinition.apiextensions.k8s.io"

    /// Returns nil for another kind, and for a patch of a definition.
    init?(_ manifest: Manifest) {
        guard manifest.identity.kind == "CustomResourceDefinition",
            manifest.identity.apiVersion == "apiextensions.k8s.io/v1",
            let kind = manifest.outline?["spec"]?["names"]?["kind"]?.text
                ?? manifest.content?.text("spec", "names", "kind"), !kind.isEmpty
        else { return nil }
        self.manifest = manifest
        let group: String? = manifest.outline?["spec"]?["group"]?.text ?? manifest.content?.text("spec", "group")
        key = "\(kind).\(group ?? "")".lowercased()
        file = Path(resolving: manifest.origin.file)
    }

    /// Defines the kind of an object as namespaced.
    ///
    /// - Parameter schemas: The structural schema of each version.
    init(kindOf object: ObjectIdentity, schemas: [(version: String, schema: Value)]) {
        let plural: String = Self.plural(of: object.kind.lowercased())
        let identity = ObjectIdentity(
            apiVersion: "apiextensions.k8s.io/v1", kind: "CustomResourceDefinition", name: "\(plural).\(object.group)")
        let versions: [Value] = schemas.enumerated().map { index, entry in
            .object([
                "name": .string(entry.version), "served": .bool(true), "storage": .bool(index == 0),
                "schema": .object(["openAPIV3Schema": entry.schema]), "subresources": .object(["status": .object([:])]),
            ])
        }
        let spec = Value.object([
            "group": .string(object.group), "scope": .string("Namespaced"), "versions": .list(versions),
            "names": .object(["kind": .string(object.kind), "plural": .string(plural)]),
        ])
        let content = Value.object([
            "apiVersion": .string(identity.apiVersion), "kind": .string(identity.kind),
            "metadata": .object(["name": .string(identity.name)]), "spec": spec,
        ])
        manifest = Manifest(identity, json: content.json, source: "--schemas")
        key = object.definitionKey
        file = Path.root
    }

    private static func plural(of word: String) -> String {
        if ["s", "x", "ch", "sh"].contains(where: word.hasSuffix) { return word + "es" }
        let isAfterConsonant: Bool = !"aeiou".contains(word.dropLast().last ?? "a")
        return word.hasSuffix("y") && isAfterConsonant ? word.dropLast() + "ies" : word + "s"
    }
}

extension ObjectIdentity {
    var definitionKey: String { qualifiedKind.lowercased() }
    var version: String { String(apiVersion.drop { $0 != "/" }.dropFirst()) }
}
