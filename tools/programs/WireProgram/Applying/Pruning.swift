import APIClient
import APIErrors
import CommandSupport
import KubeClient
import Manifests
import OfflineValidation
import Posix
import Wire

/// Finds the objects that `--prune` deletes.
enum Pruning {
    /// The kinds that kubectl prunes without an ApplySet, unless `--prune-allowlist` names others.
    static let usualKinds: [ObjectIdentity] = [
        (
            "v1",
            ["ConfigMap", "Endpoints", "PersistentVolumeClaim", "Pod", "ReplicationController", "Secret", "Service"]
        ),
        ("batch/v1", ["Job", "CronJob"]), ("networking.k8s.io/v1", ["Ingress"]),
        ("apps/v1", ["DaemonSet", "Deployment", "ReplicaSet", "StatefulSet"]),
        ("v1", ["Namespace", "PersistentVolume"]),
    ].flatMap { (version: String, kinds: [String]) in kinds.map { ObjectIdentity(apiVersion: version, kind: $0) } }

    /// Reads `GROUP/VERSION/KIND`.
    static func kind(_ text: String) -> ObjectIdentity? {
        let parts: [String] = text.split(separator: "/", omittingEmptySubsequences: false).map(String.init)
        guard parts.count == 3 else { return nil }
        let isCore: Bool = ["", "core"].contains(parts[0])
        return ObjectIdentity(apiVersion: isCore ? parts[1] : "\(parts[0])/\(parts[1])", kind: parts[2])
    }

    /// Returns what a client-side apply has written, in the namespaces of the command and outside of namespaces.
    ///
    /// As in kubectl, the search ends at the first kind that the user may not list, and namespaced kinds come first.
    static func candidates(of kinds: [ObjectIdentity], matching selector: String, near applied: PlacedObjects)
        async throws -> (objects: [ValueMap], denial: String?)
    {
        let cluster: Cluster = applied.cluster
        let named: [String] = applied.isNamespaceNamed ? [applied.namespace] : []
        let namespaces: [String] = Set(named + applied.manifests.map(\.identity.namespace)).subtracting([""]).sorted()
        let found = try await cluster.resources(ofKinds: Set(kinds))
        let resources: [APIResource] = try kinds.compactMap { try found[$0]?.get() }
        var lists: [(APIResource, String)] = []
        for namespace in namespaces + [""] {
            lists += resources.filter { $0.isNamespaced != namespace.isEmpty }.map { ($0, namespace) }
        }
        let results: [Result<[ValueMap], APIError>] = try await Cluster.concurrently(lists) { list in
            do {
                return .success(try await cluster.list(list.0, namespace: list.1, selector: selector))
            } catch let error as APIError where error.code == 403 { return .failure(error) }
        }
        var objects: [ValueMap] = []
        for result in results {
            switch result {
            case .success(let listed):
                objects += listed.filter { $0[at: "metadata", "annotations", FieldTakeover.annotation] != nil }
            case .failure(let error):
                return (objects, "pruning is incomplete: \(error.message) (name the kinds with --prune-allowlist)")
            }
        }
        return (objects, nil)
    }

    /// Returns the candidates that are not among the applied objects.
    ///
    /// - Parameter mark: What makes an object a candidate, for a message.
    /// - Throws: If deleting them would delete applied objects or the parent.
    static func obsolete(
        among candidates: [ValueMap], after applied: [AppliedObject], parent: ObjectIdentity? = nil, mark: String
    ) throws -> [Manifest] {
        let identities: [ObjectIdentity] = applied.map(\.manifest.identity) + [parent].compactMap { $0 }
        let keys: Set<[String]> = Set(identities.map(\.key))
        // An object can be served in two groups.
        let uids: Set<String> = Set(applied.compactMap { $0.after?.metadata.text("uid") })
        var obsolete: [Manifest] = []
        for object in candidates {
            let identity = ObjectIdentity(object)
            guard !keys.contains(identity.key), !uids.contains(object.text("metadata", "uid")) else { continue }
            // Controllers copy the labels of an object to those that they create for it.
            guard !object.maps("metadata", "ownerReferences").contains(where: { $0["controller"] == .bool(true) })
            else {
                LogOutput.writeLine("warning: \(identity.title) is not pruned, because a controller owns it")
                continue
            }
            let manifest = Manifest(identity, json: Value.map(object).json, source: "pruned")
            let kind: String = manifest.definition?.kind ?? ""
            let isNamespace: Bool = identity.qualifiedKind == "Namespace"
            if isNamespace || !kind.isEmpty,
                let lost = identities.first(where: {
                    isNamespace ? $0.namespace == identity.name : $0.qualifiedKind == kind
                })
            {
                throw CommandError(
                    "nothing is pruned, because pruning \(identity.title) would delete \(lost.title): "
                        + "put it back into the files, or remove its \(mark)")
            }
            obsolete.append(manifest)
        }
        return obsolete
    }
}
