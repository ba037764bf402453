import APIErrors
import Kubernetes
import Wire

/// Rejects required anti-affinity for domains other than a node, with which one pod can keep others out of a zone.
struct LimitPodHardAntiAffinityTopology: OptionalPlugin, ReusablePlugin {
    private static let allowedKey: String = "kubernetes.io/hostname"

    func handles(_ type: MessageType) -> Bool { type === CoreV1.Pod.messageType }

    func validate(_ request: AdmissionRequest) throws(APIError) {
        let terms = request.writtenPod?.spec.affinity?.podAntiAffinity?.requiredDuringSchedulingIgnoredDuringExecution
        guard let term = terms?.first(where: { $0.topologyKey != Self.allowedKey }) else { return }
        throw request.refusal(
            "affinity.PodAntiAffinity.RequiredDuringScheduling has TopologyKey \(term.topologyKey) "
                + "but only key \(Self.allowedKey) is allowed")
    }
}
