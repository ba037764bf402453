import Manifests
import Wire

/// Which kinds of some objects are namespaced.
struct Scopes {
    /// By qualified kinds. Lacks those that neither the cluster nor the objects define.
    private var byKind: [String: Bool] = [:]

    init(of manifests: [Manifest], in cluster: Cluster) async throws {
        for kind in Set(manifests.map(\.identity.ofKind)) {
            byKind[kind.qualifiedKind] = Schema.kind(kind.apiVersion, kind.kind)?.resource?.isNamespaced
        }
        let others = manifests.filter { byKind[$0.identity.qualifiedKind] == nil }
        for case (let kind, .success(let resource)) in try await cluster.resources(of: others) {
            byKind[kind.qualifiedKind] = resource.isNamespaced
        }
        guard others.contains(where: { byKind[$0.identity.qualifiedKind] == nil }) else { return }
        for manifest in manifests {
            guard let definition = manifest.definition else { continue }
            byKind[definition.kind] = definition.isNamespaced
        }
    }

    /// Nil if neither the cluster nor the objects define the kind.
    func isNamespaced(_ identity: ObjectIdentity) -> Bool? { byKind[identity.qualifiedKind] }

    /// As in kubectl, a namespaced object gets the default namespace if it has none, and any other object loses its own.
    func placed(_ manifest: Manifest, in standard: String) -> Manifest {
        guard let isNamespaced = byKind[manifest.identity.qualifiedKind],
            isNamespaced == manifest.identity.namespace.isEmpty, var object = manifest.content,
            object[at: "metadata", "namespace"].map({ $0 == .null || $0.asString != nil }) != false
        else { return manifest }
        var placed = manifest
        placed.identity.namespace = isNamespaced ? standard : ""
        object[at: "metadata", "namespace"] = isNamespaced ? .string(standard) : nil
        placed.bytes = Value.map(object).json
        return placed
    }
}

extension Manifest {
    /// The qualified kind that a CustomResourceDefinition defines, its scope, and the kind in each served version.
    var definition: (kind: String, isNamespaced: Bool, served: [ObjectIdentity])? {
        guard CreationOrder(of: identity) == .definitions, let spec = content?.map("spec") else { return nil }
        let kind: String = spec.text("names", "kind")
        let group: String = spec.text("group")
        let served: [ObjectIdentity] = spec.maps("versions").filter { $0["served"] == .bool(true) }
            .map { ObjectIdentity(apiVersion: "\(group)/\($0.text("name"))", kind: kind) }
        return ("\(kind).\(group)", spec.text("scope") != "Cluster", served)
    }
}
