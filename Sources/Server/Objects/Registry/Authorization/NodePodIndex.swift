import APIErrors
import Authorization
import Kubernetes
import StoreCore
import Synchronization
import Wire

/// The pods of each node, synchronized with the store. A node may read what a pod needs as soon as the pod's binding is
/// acknowledged. All other data is read when a node sends a request.
final class NodePodIndex: NodeRelations {
    private struct Key: Hashable {
        let namespace: String
        let name: String
    }

    private let storage: ObjectStorage
    private let layout: KeyLayout
    private let pods = Mutex<[String: Set<Key>]>([:])

    init(_ storage: ObjectStorage, _ layout: KeyLayout) { (self.storage, self.layout) = (storage, layout) }

    /// Loads the existing pods and observes changes.
    func follow(_ registry: Registry) throws(APIError) {
        registry.hub.observe([CoreV1.Pod.messageType]) { [weak self] event in self?.apply(event) }
        guard let resource = CoreV1.Pod.messageType.resource else { return }
        let pods = layout.collection(CoreV1.Pod.messageType, resource, namespace: nil)
        do throws(StoreError) {
            // Does not use a list, which would decode each pod.
            try storage.page(of: .prefix(pods)) { _, bytes, _ in
                if let node = Self.nodeName(bytes) { insert(bytes, on: node) }
                return true
            }
        } catch { throw APIError(store: error) }
    }

    private func apply(_ event: ObjectEvent) {
        let before = event.previous.flatMap { unsafe Self.nodeName($0.span.bytes) }
        let after = event.object.flatMap { unsafe Self.nodeName($0.span.bytes) }
        guard before != after else { return }
        if let before, let old = event.previous { remove(old, from: before) }
        if let after, let new = event.object { unsafe insert(new.span.bytes, on: after) }
    }

    private func insert(_ pod: RawSpan, on node: String) {
        guard let key = Self.key(pod) else { return }
        pods.withLock { _ = $0[node, default: []].insert(key) }
    }

    private func remove(_ pod: [UInt8], from node: String) {
        guard let key = unsafe Self.key(pod.span.bytes) else { return }
        pods.withLock { pods in
            pods[node]?.remove(key)
            if pods[node]?.isEmpty == true { pods[node] = nil }
        }
    }

    /// Returns nil for a pod without a node, or one that cannot be decoded.
    private static func nodeName(_ pod: RawSpan) -> String? {
        let name = (try? ObjectCodec.text(at: [specNumber, nodeNameNumber], of: pod)) ?? nil
        return name?.isEmpty == true ? nil : name
    }

    private static let specNumber = number(of: "spec", in: CoreV1.Pod.messageType)
    private static let nodeNameNumber = number(of: "nodeName", in: CoreV1.PodSpec.messageType)

    private static func number(of field: String, in type: MessageType) -> Int {
        guard let field = type.field(field) else {
            preconditionFailure("\(type.name) has no field \(field)")
        }
        return field.number
    }

    private static func key(_ pod: RawSpan) -> Key? {
        guard let header = try? ObjectHeader(pod) else { return nil }
        return Key(namespace: header.namespace, name: header.name)
    }

    // MARK: Lookups

    func pods(on node: String, in namespace: String?) -> [CoreV1.Pod] {
        let keys = pods.withLock { $0[node] ?? [] }
        return keys.filter { namespace == nil || $0.namespace == namespace }
            .compactMap { find($0.name, in: $0.namespace) }
    }

    func isPod(_ name: String, in namespace: String, on node: String) -> Bool {
        pods.withLock { $0[node]?.contains(Key(namespace: namespace, name: name)) ?? false }
    }

    func claim(_ name: String, in namespace: String) -> CoreV1.PersistentVolumeClaim? {
        find(name, in: namespace)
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
        let key = layout.key(Kind.messageType, resource, namespace: namespace, name: name)
        guard let entry = try? storage.get(key),
            let tree = try? ObjectCodec.message(entry.value, as: Kind.messageType)
        else { return nil }
        return Kind(tree)
    }
}
