import APIErrors
import Kubernetes
import Wire

/// Adds tolerations to pods for some minutes on a node that is not ready or not reachable.
struct DefaultTolerationSeconds: MutatingPlugin, ReusablePlugin {
    func handles(_ type: MessageType) -> Bool { type === CoreV1.Pod.messageType }

    func mutates(_ write: WriteClass) -> Bool { write.subresource == nil }

    func validates(_ write: WriteClass) -> Bool { false }

    func mutate(_ request: inout AdmissionRequest) throws(APIError) {
        request.object.apply(request.registry.admission.defaultTolerations)
    }
}
