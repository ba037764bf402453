import APIErrors
import Kubernetes
import Wire

/// Refuses changes of a pod that need a feature which its node does not declare.
struct NodeDeclaredFeatureValidator: ReusablePlugin {
    func handles(_ type: MessageType) -> Bool { type === CoreV1.Pod.messageType }

    func validates(_ write: WriteClass) -> Bool {
        write.verb == .update && [nil, "resize"].contains(write.subresource)
    }

    func validate(_ request: AdmissionRequest) throws(APIError) {
        guard let pod = CoreV1.Pod(request.object),
            let old = request.old.flatMap({ CoreV1.Pod($0) }), pod.spec != old.spec
        else { return }
        let needed = Self.features(for: pod.spec, replacing: old.spec)
        guard !needed.isEmpty, let (_, node) = try request.changedPodWithNode() else { return }
        let missing = needed.filter { !node.status.declaredFeatures.contains($0) }
        guard !missing.isEmpty else { return }
        throw request.refusal(
            "pod update requires features \(missing.joined(separator: ", ")) which are not available on node "
                + node.metadata.name.quoted)
    }

    /// The features for changes of resources, by name.
    private static func features(for new: CoreV1.PodSpec, replacing old: CoreV1.PodSpec) -> [String] {
        var features: [String] = []
        if new.resources != old.resources { features.append("InPlacePodLevelResourcesVerticalScaling") }
        let isResized = zip(new.initContainers, old.initContainers).contains { new, old in
            old.restartPolicy != "Always" && new.resources != old.resources
        }
        if isResized { features.append("InPlacePodVerticalScalingInitContainers") }
        return features
    }
}
