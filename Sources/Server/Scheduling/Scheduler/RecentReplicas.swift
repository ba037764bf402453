import Caching
import Kubernetes
import SchedulerEngine
import Synchronization
import Wire

/// The parts of a pod's description that its replicas, and its own later versions, usually have too.
struct ReplicaTraits: Sendable {
    var labels: Labels
    let demand: NodeDemand
    let requests: PodRequests
    let hostPorts: [HostPort]
    var interPodRules: InterPodRules
    let images: PodImages
    let containerDevices: ContainerDeviceRequests?
}

/// The traits of recent pods by their controller, so that they are derived, and held in memory, once for all replicas.
final class RecentReplicas: Sendable {
    private struct Entry: Sendable {
        let pod: CoreV1.Pod
        let traits: ReplicaTraits
        let byteCount: Int

        var uid: String { pod.metadata.uid }
    }

    /// A binding adds the labels of the node's zone, so the pods of one owner have several sets of labels.
    private static let entriesOfOwnerMax: Int = 4
    /// An entry holds its pod.
    static let podBytesMax: Int = 32 * 1024

    /// The fields in which replicas differ, and that no trait depends on.
    private static let ofSpec: FieldNumbers = numbers(
        CoreV1.PodSpec.messageType, "nodeName", "volumes", "hostname", "containers", "initContainers")
    private static let ofContainer: FieldNumbers = numbers(CoreV1.Container.messageType, "volumeMounts", "env")

    private let entries: Mutex<BoundedCache<String, [Entry]>> = Mutex(BoundedCache(bytesMax: 8 << 20))

    /// Returns nil for a pod that has been changed, whose requests may be those in its status.
    func traits(of pod: CoreV1.Pod, owner: String) -> ReplicaTraits? {
        guard pod.metadata.generation <= 1 else { return nil }
        let known: [Entry] = entries.withLock { $0.value(for: owner) } ?? []
        if let entry = known.last(where: {
            ObjectFields.labels.isSame(in: $0.pod.tree, pod.tree) && Self.haveSameSpec($0.pod, pod)
        }) {
            return entry.traits
        }
        let similar: ReplicaTraits? = known.last.flatMap {
            Self.haveSameSpec($0.pod, pod) ? $0.traits.withLabels(of: pod) : nil
        }
        let entry: Entry = Entry(
            pod: pod, traits: similar ?? ReplicaTraits(pod), byteCount: ObjectCodec.bytes(pod.tree).count)
        guard entry.byteCount <= Self.podBytesMax else { return entry.traits }
        let kept: [Entry] = known.suffix(Self.entriesOfOwnerMax - 1) + [entry]
        entries.withLock { Self.store(kept, of: owner, in: &$0) }
        return entry.traits
    }

    /// Removes the entries that hold a deleted pod. Otherwise the pods of deleted owners would fill the cache.
    func forget(_ pod: MetaV1.ObjectMeta) {
        guard let owner = pod.controllerReference?.uid else { return }
        let uid: String = pod.uid
        entries.withLock { cache in
            guard let known = cache.peek(owner), known.contains(where: { $0.uid == uid }) else { return }
            Self.store(known.filter { $0.uid != uid }, of: owner, in: &cache)
        }
    }

    private static func store(_ kept: [Entry], of owner: String, in cache: inout BoundedCache<String, [Entry]>) {
        guard !kept.isEmpty else { return cache.remove(owner) }
        // The traits are at most as large as the pod.
        cache.insert(kept, for: owner, bytes: kept.reduce(owner.utf8.count) { $0 + 2 * $1.byteCount + 1024 })
    }

    private static func haveSameSpec(_ one: CoreV1.Pod, _ other: CoreV1.Pod) -> Bool {
        func areSame(_ containers: [CoreV1.Container], _ others: [CoreV1.Container]) -> Bool {
            containers.elementsEqual(others) { $0.tree.equals($1.tree, except: ofContainer) }
        }
        guard one.metadata.namespace == other.metadata.namespace else { return false }
        let spec: CoreV1.PodSpec = one.spec
        let others: CoreV1.PodSpec = other.spec
        return spec.tree.equals(others.tree, except: ofSpec) && areSame(spec.containers, others.containers)
            && areSame(spec.initContainers, others.initContainers)
    }

    private static func numbers(_ type: MessageType, _ names: String...) -> FieldNumbers {
        type.fields.filter { names.contains($0.name) }.reduce(into: FieldNumbers()) { $0.insert($1.number) }
    }
}
