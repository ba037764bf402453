import APIErrors
import Kubernetes
import Validation
import Wire

/// Refuses a resize in place that the pod's node can never do.
struct PodResizeValidator: ReusablePlugin {
    func handles(_ type: MessageType) -> Bool { type === CoreV1.Pod.messageType }

    func validates(_ write: WriteClass) -> Bool { write.subresource == "resize" }

    func validate(_ request: AdmissionRequest) throws(APIError) {
        guard let (pod, node) = try request.changedPodWithNode() else { return }
        let system = node.metadata.labels["kubernetes.io/os"] ?? "linux"
        guard system == "linux" else {
            throw request.refusal(
                "pod resize is only supported on linux nodes, node \(node.metadata.name.quoted) is \(system.quoted)",
                cause: "UnsupportedPlatform")
        }
        let requests = PodAdmission.total(of: pod.spec, \.requests).merging(pod.spec.overhead, uniquingKeysWith: +)
        let (cpu, memory) = (requests["cpu"] ?? .zero, requests["memory"] ?? .zero)
        let allocatable = node.status.allocatable
        let (cpuMax, memoryMax) = (allocatable["cpu"] ?? .zero, allocatable["memory"] ?? .zero)
        var excess: [String] = []
        if cpu.compare(cpuMax) > 0 {
            excess.append("cpu, requested: \(cpu.milliunits), allocatable: \(cpuMax.milliunits)")
        }
        if memory.compare(memoryMax) > 0 {
            excess.append("memory, requested: \(memory.units), allocatable: \(memoryMax.units)")
        }
        guard !excess.isEmpty else { return }
        throw request.refusal(
            "node didn't have enough allocatable resources: \(excess.joined(separator: "; "))", cause: "NodeCapacity")
    }
}

extension AdmissionRequest {
    /// Returns the pod of an update that changes its spec, and its node; nil if it has none.
    ///
    /// - Throws: 403 if the node does not exist.
    func changedPodWithNode() throws(APIError) -> (pod: CoreV1.Pod, node: CoreV1.Node)? {
        guard verb == .update, let pod = CoreV1.Pod(object), !pod.spec.nodeName.isEmpty,
            pod.metadata.generation != old?.metadata.generation
        else { return nil }
        guard let node: CoreV1.Node = try registry.find(namespace: nil, name: pod.spec.nodeName) else {
            throw refusal("node \(pod.spec.nodeName.quoted) not found")
        }
        return (pod, node)
    }
}
