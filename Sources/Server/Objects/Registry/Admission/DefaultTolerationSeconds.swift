import APIErrors
import Kubernetes
import Wire

/// Adds tolerations to pods for some minutes on a node that is not ready or not reachable.
struct DefaultTolerationSeconds: MutatingPlugin {
    func handles(_ type: MessageType) -> Bool { type === CoreV1.Pod.messageType }

    func mutate(_ request: inout AdmissionRequest) throws(APIError) {
        guard request.subresource == nil else { return }
        request.object.apply(request.registry.admission.defaultTolerations)
    }

    func mutate(_ draft: inout Draft, _ request: DraftRequest) -> Bool {
        draft.apply(request.registry.admission.defaultTolerations)
        return true
    }
}
