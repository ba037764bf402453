import APIErrors
import Kubernetes
import Validation
import Wire

/// Lets a pod tolerate the `NoSchedule` taints that are named after the extended resources that it requests.
struct ExtendedResourceToleration: MutatingPlugin, OptionalPlugin, ReusablePlugin {
    func handles(_ type: MessageType) -> Bool { type === CoreV1.Pod.messageType }

    func mutate(_ request: inout AdmissionRequest) throws(APIError) {
        guard let spec = request.writtenPod?.spec else { return }
        let requested = Set((spec.containers + spec.initContainers).flatMap { $0.resources.requests.keys })
        var missing: Set<String> = requested.filter(ObjectAdmission.isExtendedResource)
        guard !missing.isEmpty else { return }
        var tolerations: [CoreV1.Toleration] = spec.tolerations
        for (index, own) in tolerations.enumerated()
        where own.operator == "Exists" && own.effect == "NoSchedule" && own.value.isEmpty {
            if missing.remove(own.key) != nil { tolerations[index].tolerationSeconds = nil }
        }
        tolerations += missing.sorted().map(CoreV1.Toleration.noSchedule)
        request.changePod { $0.spec.tolerations = tolerations }
    }
}
