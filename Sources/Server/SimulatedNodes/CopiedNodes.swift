public import Kubernetes
import Wire

/// Nodes and pods that were copied from another cluster. The nodes are simulated with their own properties.
public struct CopiedNodes: Sendable {
    /// What a simulated node takes from the node that it stands for.
    struct Original: Hashable, Sendable {
        let hostIP: String?
        let system: String?
        let allocatable: [String: Quantity]
        let conditions: [CoreV1.NodeCondition]

        init(_ node: CoreV1.Node) {
            hostIP = node.status.addresses.first { $0.type == "InternalIP" && IPAddress($0.address) != nil }?.address
            system = node.metadata.labels["kubernetes.io/os"]
            allocatable = node.status.allocatable
            conditions = node.status.conditions
        }
    }

    /// The state of a pod when it was copied.
    private struct PodState: Equatable {
        let generation: Int
        let isReady: Bool

        init(_ pod: CoreV1.Pod) {
            generation = pod.metadata.generation
            isReady = pod.isReady
        }
    }

    /// By name.
    private(set) var originals: [String: Original] = [:]
    /// By UID.
    private var pods: [String: PodState] = [:]

    public init() {}

    public var count: Int { originals.count }
    public var isEmpty: Bool { originals.isEmpty }

    /// The number of nodes that are ready once they are simulated.
    public var readyCount: Int {
        originals.values.count { $0.conditions.find("Ready")?.isTrue ?? true }
    }

    public mutating func add(_ node: CoreV1.Node) {
        originals[node.metadata.name] = Original(node)
    }

    /// Has a pod keep its status, if a real kubelet has started it.
    public mutating func add(_ pod: CoreV1.Pod) {
        guard !pod.hasSimulatedContainers, pod.status.startTime != nil else { return }
        pods[pod.metadata.uid] = PodState(pod)
    }

    /// Whether a copied pod stays as it is, crashing or not. It is simulated once its spec or its readiness changes, it
    /// is deleted, or an annotation scripts it.
    func leavesAlone(_ pod: CoreV1.Pod) -> Bool {
        guard !pods.isEmpty, let copied = pods[pod.metadata.uid] else { return false }
        return copied == PodState(pod) && !pod.metadata.isBeingDeleted
            && !pod.metadata.annotations.keys.contains { $0.hasPrefix(SimulatedPod.annotationPrefix) }
    }
}

extension CoreV1.Pod {
    var hasSimulatedContainers: Bool {
        status.containerStatuses.contains { $0.containerID.hasPrefix(CoreV1.Node.simulatedScheme) }
    }
}

extension NodeLocation {
    /// Returns `count` nodes of the template, whose names no copied node has, and then the copied nodes.
    static func all(count: Int, _ shape: NodeTemplate) -> [NodeLocation] {
        let originals: [String: CopiedNodes.Original] = shape.copied.originals
        let free = (1...).lazy.map { "\(shape.namePrefix)\($0)" }.filter { originals[$0] == nil }
        return (Array(free.prefix(count)) + originals.keys.sorted()).enumerated().map {
            NodeLocation($0, shape, name: $1)
        }
    }
}
