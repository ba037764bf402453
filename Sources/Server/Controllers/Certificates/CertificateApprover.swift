import APIClient
import APIErrors
import Kubernetes
import PKI
import Wire

/// Approves requests for the client certificates of nodes if who asks has the right to `create` the subresource
/// `nodeclient`, or for a node's own new certificate, `selfnodeclient`.
public struct CertificateApprover: Controller {
    public static let name = "certificatesigningrequest-approving-controller"
    public static let account = "certificate-controller"

    private let context: ControllerContext
    private let loop: ObjectLoop<CertificatesV1.CertificateSigningRequest>

    public init(_ context: ControllerContext) {
        self.context = context
        loop = ObjectLoop(context)
    }

    public func run() async {
        await loop.run { request throws(APIError) in
            let rights = Self.sufficientRights(for: request)
            for right in rights where try await isAllowed(right, request.spec) {
                return Decision(writes: [Self.approval(of: request, right)])
            }
            return Decision(requeueAfter: rights.isEmpty ? nil : Self.pause(for: request, now: context.time.now))
        }
    }

    /// A right that lets a request be approved: the name of a subresource.
    enum Right: String {
        case selfNodeClient = "selfnodeclient"
        case nodeClient = "nodeclient"

        fileprivate var message: String {
            switch self {
            case .selfNodeClient: "Auto approving self kubelet client certificate after SubjectAccessReview."
            case .nodeClient: "Auto approving kubelet client certificate after SubjectAccessReview."
            }
        }
    }

    /// The rights of which one suffices for an approval. None if the request is decided, or has to be approved by
    /// somebody.
    static func sufficientRights(for request: CertificatesV1.CertificateSigningRequest) -> [Right] {
        guard request.spec.signerName == Signer.nodeClient.rawValue, !request.isDecided,
            request.status.certificate.isEmpty
        else { return [] }
        // The signer reports a request that cannot be read once it is approved.
        guard let subject = try? CertificateRequest(pem: Array(request.spec.request)).subject else { return [] }
        return rights(for: subject, usages: request.spec.usages, by: request.spec.username)
    }

    static func rights(
        for subject: CertificateRequest.Subject, usages: [String], by user: String
    ) -> [Right] {
        guard Signer.nodeClient.objection(to: subject, usages: usages) == nil else { return [] }
        return subject.commonName == user ? [.selfNodeClient, .nodeClient] : [.nodeClient]
    }

    static func approval(of request: CertificatesV1.CertificateSigningRequest, _ right: Right) -> Write {
        var approved = request
        approved.status.conditions.append(
            CertificatesV1.CertificateSigningRequestCondition {
                $0.type = "Approved"
                $0.status = "True"
                $0.reason = "AutoApproved"
                $0.message = right.message
            })
        return .updatePart(approved.tree, "approval")
    }

    /// The user may get the right later. The older a request, the more rarely it is looked at.
    static func pause(for request: CertificatesV1.CertificateSigningRequest, now: Timestamp) -> Duration {
        let age = now - (request.metadata.creationTimestamp ?? now)
        return min(max(age, .seconds(1)), Retry.pauseMax)
    }

    private func isAllowed(
        _ right: Right, _ spec: CertificatesV1.CertificateSigningRequestSpec
    ) async throws(APIError) -> Bool {
        let review = AuthorizationV1.SubjectAccessReview {
            $0.spec.user = spec.username
            $0.spec.uid = spec.uid
            $0.spec.groups = spec.groups
            $0.spec.extra = spec.extra
            $0.spec.resourceAttributes = AuthorizationV1.ResourceAttributes {
                $0.group = "certificates.k8s.io"
                $0.version = "*"
                $0.resource = "certificatesigningrequests"
                $0.subresource = right.rawValue
                $0.verb = "create"
            }
        }
        return try await context.client.create(review).status.allowed
    }
}
