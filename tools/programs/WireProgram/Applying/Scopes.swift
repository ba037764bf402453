import Manifests
import Wire

/// Which kinds of some objects are namespaced.
struct Scopes {
    /// By qualified kinds. Lacks those that neither the cluster nor the objects define.
    private var isNamespaced: [String: Bool] = [:]

    init(of manifests: [Manifest], in cluster: Cluster) async throws {
        for kind in Set(manifests.map(\.identity.ofKind)) {
            isNamespaced[kind.qualifiedKind] = Schema.kind(kind.apiVersion, kind.kind)?.resource?.isNamespaced
        }
        let others = manifests.filter { isNamespaced[$0.identity.qualifiedKind] == nil }
        for case (let kind, .success(let resource)) in try await cluster.resources(of: others) {
            isNamespaced[kind.qualifiedKind] = resource.isNamespaced
        }
        guard others.contains(where: { isNamespaced[$0.identity.qualifiedKind] == nil }) else { return }
        for manifest in manifests where CreationOrder(of: manifest.identity) == .definitions {
            guard let spec = manifest.content?.map("spec") else { continue }
            isNamespaced["\(spec.text("names", "kind")).\(spec.text("group"))"] = spec.text("scope") != "Cluster"
        }
    }

    /// As in kubectl, a namespaced object gets the default namespace if it has none, and any other object loses its own.
    func placed(_ manifest: Manifest, in standard: String) -> Manifest {
        guard let isNamespaced = isNamespaced[manifest.identity.qualifiedKind],
            isNamespaced == manifest.identity.namespace.isEmpty, var object = manifest.content,
            // The server reports a namespace that is not a string.
            object[at: "metadata", "namespace"].map({ $0 == .null || $0.asString != nil }) != false
        else { return manifest }
        var placed = manifest
        placed.identity.namespace = isNamespaced ? standard : ""
        object[at: "metadata", "namespace"] = isNamespaced ? .string(standard) : nil
        placed.bytes = Value.map(object).json
        return placed
    }
}
