import APIErrors
import Kubernetes
import Wire

/// Requires the right to `approve` for the signer from users that approve or deny a CertificateSigningRequest.
struct CertificateApproval: AdmissionPlugin {
    func handles(_ type: MessageType) -> Bool {
        type === CertificatesV1.CertificateSigningRequest.messageType
    }

    func validate(_ request: AdmissionRequest) throws(APIError) {
        guard request.subresource == "approval",
            let old = request.old.flatMap({ CertificatesV1.CertificateSigningRequest($0) }),
            !request.isCallerAllowed(to: "approve", signer: old.spec.signerName)
        else { return }
        throw request.refusal(
            "user not permitted to approve requests with signerName \"\(old.spec.signerName)\"")
    }
}
