import Validation
import APIErrors
import Kubernetes
import Wire

/// Has kubelets pull each image, so that a pod cannot use a private image that another pod has left on its node.
///
/// - Source: plugin/pkg/admission/alwayspullimages.
struct AlwaysPullImages: MutatingPlugin, OptionalPlugin, ReusablePlugin {
    func handles(_ type: MessageType) -> Bool { type === CoreV1.Pod.messageType }

    func mutate(_ request: inout AdmissionRequest) throws(APIError) {
        if let pod = pulling(request) { request.object = pod.tree }
    }

    func validate(_ request: AdmissionRequest) throws(APIError) {
        guard let pod = pulling(request), pod.tree != request.object else { return }
        throw request.refusal("imagePullPolicy: Unsupported value: supported values: \"Always\"")
    }

    /// Returns the pod with the policy `Always`; nil if the request brings no new image.
    private func pulling(_ request: AdmissionRequest) -> CoreV1.Pod? {
        guard var pod = request.writtenPod else { return nil }
        func images(_ pod: CoreV1.Pod) -> TextSet {
            TextSet((pod.spec.initContainers + pod.spec.containers).map(\.image))
        }
        if let old = request.old.flatMap(CoreV1.Pod.init), images(pod).isSubset(of: images(old)) { return nil }
        pod.spec.initContainers.updateEach { $0.imagePullPolicy = "Always" }
        pod.spec.containers.updateEach { $0.imagePullPolicy = "Always" }
        pod.spec.volumes.updateEach { $0.volumeSource.image?.pullPolicy = "Always" }
        return pod
    }
}
