import APIErrors
import Kubernetes
import Wire

/// Requires the verb `attest` on the signer of a ClusterTrustBundle. Martlet does not serve this kind, and rejects its
/// feature gate, so no request reaches the plugin. It fails closed in case the kind is added.
struct ClusterTrustBundleAttest: AdmissionPlugin {
    func handles(_ type: MessageType) -> Bool { !type.isCustom && type.kind == "ClusterTrustBundle" }

    func validate(_ request: AdmissionRequest) throws(APIError) {
        throw request.refusal("attesting for a signer is not supported")
    }
}
