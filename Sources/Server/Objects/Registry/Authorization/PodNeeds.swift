import Authorization
import Caching
import Kubernetes
import Store
import StoreCore
import Synchronization
import Wire

/// What pods need on their nodes, derived once for each stored version of a pod.
final class PodNeeds: Sendable {
    private struct Summary {
        let node: String
        let needs: Set<PodNeed>
    }

    private struct Question: Hashable {
        let node: String
        let namespace: String
        let need: PodNeed
    }

    private let storage: ObjectStorage
    private let hub: WatchHub
    private let summaries: VersionCache<Summary> = VersionCache(bytesMax: 16 << 20)
    /// The name of a pod that had the need. It only says which pod to check first, so it may be outdated.
    private let hints: Mutex<BoundedCache<Question, String>> = Mutex(BoundedCache(bytesMax: 16 << 20))

    init(_ storage: ObjectStorage, _ hub: WatchHub) {
        self.storage = storage
        self.hub = hub
    }

    /// How many pods were decoded.
    var derivationCount: Int { summaries.derivationCount }

    /// Whether one of the node's pods has the need.
    func isNeeded(_ need: PodNeed, in namespace: String, on node: String, by pods: Set<NameIndex.Name>) -> Bool {
        let question = Question(node: node, namespace: namespace, need: need)
        if let name = hints.withLock({ $0.value(for: question) }),
            all(of: NameIndex.Name(namespace: namespace, name: name), on: node).contains(need)
        {
            return true
        }
        guard let pod = pods.first(where: { $0.namespace == namespace && all(of: $0, on: node).contains(need) })
        else { return false }
        addHint(need, of: pod, on: node)
        return true
    }

    /// Returns the needs of a pod's newest version; none if it is gone, on another node, or cannot be read.
    func all(of pod: NameIndex.Name, on node: String) -> Set<PodNeed> {
        let type = CoreV1.Pod.messageType
        guard let resource = type.resource else { return [] }
        let key = hub.layout.key(type, resource, namespace: pod.namespace, name: pod.name)
        guard let summary = try? summary(of: pod, at: key), summary.node == node else { return [] }
        return summary.needs
    }

    private func summary(of name: NameIndex.Name, at key: [UInt8]) throws -> Summary? {
        guard let revision = try hub.store.uncheckedHead(of: key)?.revision else { return nil }
        if let cached = summaries.value(at: key, revision) { return cached }
        let known = hub.readability
        guard let entry = try storage.get(key) else { return nil }
        let pod = CoreV1.Pod(unchecked: try storage.object(entry, as: CoreV1.Pod.messageType, known).tree())
        let summary = Summary(node: pod.spec.nodeName, needs: PodNeed.all(of: pod))
        let bytes = summary.needs.reduce(summary.node.heapBytes + 64) { $0 + $1.name.heapBytes + 32 }
        summaries.insert(summary, at: key, entry.revision, bytes: bytes)
        for need in summary.needs { addHint(need, of: name, on: summary.node) }
        return summary
    }

    private func addHint(_ need: PodNeed, of pod: NameIndex.Name, on node: String) {
        let question = Question(node: node, namespace: pod.namespace, need: need)
        let bytes = node.utf8.count + pod.namespace.utf8.count + need.name.heapBytes + pod.name.heapBytes
        hints.withLock { $0.insert(pod.name, for: question, bytes: bytes) }
    }
}
