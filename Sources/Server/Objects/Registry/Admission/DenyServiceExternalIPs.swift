import APIErrors
import Kubernetes
import Wire

/// Rejects new values in a Service's `externalIPs`, with which a tenant can intercept traffic to any address.
struct DenyServiceExternalIPs: OptionalPlugin {
    func handles(_ type: MessageType) -> Bool { type === CoreV1.Service.messageType }

    func validate(_ request: AdmissionRequest) throws(APIError) {
        guard request.verb != .delete, request.subresource == nil, let service = CoreV1.Service(request.object),
            !Set(service.spec.externalIPs).isSubset(
                of: request.old.flatMap(CoreV1.Service.init)?.spec.externalIPs ?? [])
        else { return }
        throw request.refusal("Use of external IPs is denied by admission control")
    }
}
