import APIErrors
import Kubernetes
import Wire

/// Gives pods the zone and the region of their node as labels: a binding, or a new pod that names its node.
struct PodTopologyLabels: MutatingPlugin, ReusablePlugin {
    private static let labels = ["topology.kubernetes.io/zone", "topology.kubernetes.io/region"]

    func handles(_ type: MessageType) -> Bool {
        type === CoreV1.Pod.messageType || type === CoreV1.Binding.messageType
    }

    func mutates(_ write: WriteClass) -> Bool { write.verb == .create }

    func validates(_ write: WriteClass) -> Bool { false }

    func mutate(_ request: inout AdmissionRequest) throws(APIError) {
        let node: String
        if let binding = CoreV1.Binding(request.object) {
            guard binding.target.kind == "Node" else { return }
            node = binding.target.name
        } else if request.subresource == nil, let pod = CoreV1.Pod(request.object) {
            node = pod.spec.nodeName
        } else {
            return
        }
        guard !node.isEmpty, let found: CoreV1.Node = try request.registry.find(namespace: nil, name: node) else {
            return
        }
        for name in Self.labels {
            guard let value = found.metadata.label(name) else { continue }
            request.object.metadata.labels[name] = value
        }
    }
}
