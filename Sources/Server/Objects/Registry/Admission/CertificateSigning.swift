import APIErrors
import Kubernetes
import Wire

/// Requires the right to `sign` for the signer from users that issue a certificate.
struct CertificateSigning: AdmissionPlugin {
    func handles(_ type: MessageType) -> Bool {
        type === CertificatesV1.CertificateSigningRequest.messageType
    }

    func validate(_ request: AdmissionRequest) throws(APIError) {
        guard request.subresource == "status",
            let new = CertificatesV1.CertificateSigningRequest(request.object),
            let old = request.old.flatMap({ CertificatesV1.CertificateSigningRequest($0) }),
            new.status.certificate != old.status.certificate
                || new.status.conditions != old.status.conditions,
            !request.isCallerAllowed(to: "sign", signer: old.spec.signerName)
        else { return }
        throw request.refusal(
            "user not permitted to sign requests with signerName \"\(old.spec.signerName)\"")
    }
}
