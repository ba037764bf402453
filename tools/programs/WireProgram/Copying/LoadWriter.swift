import APIClient
import Manifests
import Wire

/// Creates objects that may come from another cluster, and resolves those that this cluster has created by itself.
struct LoadWriter {
    let cluster: Cluster
    let settings: WriteSettings
    /// The namespaces that it has created.
    var newNamespaces: Set<String> = []

    /// As ``Cluster/write(_:_:receive:)``.
    mutating func write(_ writes: [Cluster.Write], receive: ([WriteOutcome]) -> Void) async throws {
        let manifests: [Int: Manifest] = Dictionary(uniqueKeysWithValues: writes.map { ($0.id, $0.manifest) })
        var patches: [Cluster.Write] = []
        var customized: [(id: Int, manifest: Manifest, object: ValueMap)] = []
        var namespaces: Set<String> = newNamespaces
        defer { newNamespaces = namespaces }
        try await cluster.write(writes, settings) { [settings] outcomes in
            for outcome in outcomes {
                guard var manifest = manifests[outcome.id] else { continue }
                let identity: ObjectIdentity = manifest.identity
                if outcome.isSuccess, identity.qualifiedKind == "Namespace" { namespaces.insert(identity.name) }
                guard !settings.isAtomic, Self.isTaken(identity, outcome), var object = manifest.content,
                    let match = StandardObjects.match(object, in: settings.namespace(of: manifest))
                else {
                    receive([outcome])
                    continue
                }
                object.makePortable()
                manifest.identity = settings.place(of: manifest)
                if match == .unchanged {
                    receive([WriteOutcome(id: outcome.id, isSkipped: true)])
                } else if namespaces.contains(manifest.identity.namespace) {
                    // A controller has been faster, as with the service account `default`.
                    let patch = Patch(.merge, body: Value.map(object).json)
                    patches.append(Cluster.Write(id: outcome.id, manifest: manifest, action: .patch(patch)))
                } else {
                    customized.append((outcome.id, manifest, object))
                }
            }
        }
        if !patches.isEmpty { try await cluster.write(patches, settings, receive: receive) }
        for (wanted, read) in zip(customized, try await cluster.current(customized.map(\.manifest))) {
            var stored: ValueMap? = read.object.jsonObject
            stored?.makePortable()
            stored?[at: "metadata", "namespace"] = wanted.object[at: "metadata", "namespace"]
            let message: String =
                "not loaded, because the cluster has its own \"\(wanted.manifest.identity.name)\" with other settings: "
                + "remove it from the file, or use `apply --field-manager export --force-conflicts`"
            receive([WriteOutcome(id: wanted.id, code: 409, message: message, isSkipped: stored == wanted.object)])
        }
    }

    private static func isTaken(_ identity: ObjectIdentity, _ outcome: WriteOutcome) -> Bool {
        // Kubernetes allocates the address of a Service before it checks the name.
        // The Service `kubernetes` exists even if its address is outside the Service CIDR.
        let hasAddressInUse: Bool =
            outcome.message.contains("failed to allocate IP")
            && (identity.name == "kubernetes" || outcome.message.contains("already allocated"))
        return !outcome.isUnknown && (outcome.reason == "AlreadyExists" || hasAddressInUse)
    }
}
