import APIErrors
import Kubernetes
import PKI
import Wire

/// Refuses requests for certificates with the organization of cluster members, and for client certificates with the
/// group `system:masters`.
struct CertificateSubjectRestriction: AdmissionPlugin {
    private static let clientSigner = "kubernetes.io/kube-apiserver-client"
    private static let masters = "system:masters"

    func handles(_ type: MessageType) -> Bool {
        type === CertificatesV1.CertificateSigningRequest.messageType
    }

    func validate(_ request: AdmissionRequest) throws(APIError) {
        guard request.isCreation,
            let new = CertificatesV1.CertificateSigningRequest(request.object)
        else { return }
        let organizations = try request.certificateRequest(new).organizations
        let members = CertificateAuthority.memberOrganization
        if organizations.contains(members) {
            throw request.refusal(
                "the organization \(members) is for members of the cluster: ask for another one")
        }
        if new.spec.signerName == Self.clientSigner, organizations.contains(Self.masters) {
            throw request.refusal(
                "use of \(Self.clientSigner) signer with \(Self.masters) group is not allowed")
        }
    }
}
