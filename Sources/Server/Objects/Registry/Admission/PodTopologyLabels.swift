import APIErrors
import Kubernetes
import StoreCore
import Wire

/// Gives pods the zone and the region of their node as labels: a binding, or a new pod that names its node.
struct PodTopologyLabels: MutatingPlugin {
    private static let labels = ["topology.kubernetes.io/zone", "topology.kubernetes.io/region"]

    func handles(_ type: MessageType) -> Bool {
        type === CoreV1.Pod.messageType || type === CoreV1.Binding.messageType
    }

    func mutate(_ request: inout AdmissionRequest) throws(APIError) {
        guard request.verb == .create else { return }
        let node: String
        if let binding = CoreV1.Binding(request.object) {
            guard binding.target.kind == "Node" else { return }
            node = binding.target.name
        } else if request.subresource == nil, let pod = CoreV1.Pod(request.object) {
            node = pod.spec.nodeName
        } else {
            return
        }
        guard !node.isEmpty, let labels = try request.registry.labels(ofNode: node) else { return }
        for name in Self.labels {
            guard let value = labels[name] else { continue }
            request.object.metadata.labels[name] = value
        }
    }

    func mutate(_ draft: inout Draft, _ request: DraftRequest) -> Bool { !draft.meets(Self.namesNode) }

    private static let namesNode: ConditionPlan = ConditionPlan(.has("spec.nodeName"), of: CoreV1.Pod.messageType)
}

extension Registry {
    /// Returns nil if there is no such node.
    fileprivate func labels(ofNode name: String) throws(APIError) -> [String: String]? {
        let node: CoreV1.Node? = try find(namespace: nil, name: name)
        return node?.metadata.labels
    }
}
