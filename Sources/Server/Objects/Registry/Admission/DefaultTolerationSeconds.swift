import APIErrors
import Kubernetes
import Validation
import Wire

/// Adds tolerations to pods for some minutes on a node that is not ready or not reachable.
struct DefaultTolerationSeconds: AdmissionPlugin {
    func handles(_ type: MessageType) -> Bool { type === CoreV1.Pod.messageType }

    func mutate(_ request: inout AdmissionRequest) throws(APIError) {
        guard request.subresource == nil else { return }
        let tolerations = request.registry.admission.settings.defaultTolerations
        request.changePod { tolerations.apply(to: &$0) }
    }
}
