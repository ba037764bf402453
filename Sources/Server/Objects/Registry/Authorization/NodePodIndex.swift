import APIErrors
import Authorization
import Kubernetes
import StoreCore
import Wire

/// The objects of each node, synchronized with the store. A node may read what a pod needs as soon as the pod's binding is
/// acknowledged. All other data is read when a node sends a request.
final class NodePodIndex: NodeRelations {
    /// The field by which the objects of a node are selected.
    static let nodeField: String = "spec.nodeName"

    let needs: PodNeeds
    private let storage: ObjectStorage
    private let hub: WatchHub
    private let pods: NameIndex = NameIndex(CoreV1.Pod.messageType, by: nodeField)
    private let slices: NameIndex = NameIndex(ResourceV1.ResourceSlice.messageType, by: nodeField)
    private let volumes: NameIndex = NameIndex(
        CoreV1.PersistentVolume.messageType, by: "spec.claimRef.namespace", "spec.claimRef.name")

    init(_ storage: ObjectStorage, _ hub: WatchHub) {
        self.storage = storage
        self.hub = hub
        needs = PodNeeds(storage, hub)
    }

    /// Loads the existing objects and observes changes.
    func follow(_ registry: Registry) throws(APIError) {
        for index in [pods, slices, volumes] { try index.follow(registry) }
    }

    /// The objects of a kind by their node; nil for a kind that cannot be selected by node.
    func byNode(_ type: MessageType) -> NameIndex? { [pods, slices].first { $0.type === type } }

    // MARK: Lookups

    /// - Complexity: O(1) for a repeated need; else O(pods of the node), of which only changed ones are decoded.
    func isNeeded(_ need: PodNeed, in namespace: String, on node: String) -> Bool {
        needs.isNeeded(need, in: namespace, on: node, by: pods.names(node))
    }

    func claims(on node: String) -> [(namespace: String, name: String)] {
        pods.names(node).flatMap { pod in
            needs.all(of: pod, on: node).filter { $0.kind == .claim }.map { (pod.namespace, $0.name) }
        }
    }

    func isPod(_ name: String, in namespace: String, on node: String) -> Bool {
        pods.names(node).contains(NameIndex.Name(namespace: namespace, name: name))
    }

    func volumes(ofClaim name: String, in namespace: String) -> [CoreV1.PersistentVolume] {
        volumes.names(namespace, name).compactMap { find($0.name) }
    }

    func volume(_ name: String) -> CoreV1.PersistentVolume? { find(name) }

    func node(ofAttachment name: String) -> String? {
        let attachment: StorageV1.VolumeAttachment? = find(name)
        return attachment?.spec.nodeName
    }

    func node(ofSlice name: String) -> String? {
        let slice: ResourceV1.ResourceSlice? = find(name)
        return slice?.spec.nodeName
    }

    /// Returns nil for an object that cannot be read, which then has no relations.
    private func find<Kind: MessageView>(_ name: String, in namespace: String? = nil) -> Kind? {
        guard let resource = Kind.messageType.resource else { return nil }
        let known: Readability = hub.readability
        let key = hub.layout.key(Kind.messageType, resource, namespace: namespace, name: name)
        guard let entry = try? storage.get(key),
            let tree = try? storage.object(entry, as: Kind.messageType, known).tree()
        else { return nil }
        return Kind(tree)
    }
}
