import APIClient
import APIErrors
import Kubernetes
import PKI
import Wire

/// Issues the certificates of approved requests, with the cluster's CA.
public struct CertificateSigner: Controller {
    public static let name = "certificatesigningrequest-signing-controller"
    public static let account = "certificate-controller"

    private let context: ControllerContext
    private let loop: ObjectLoop<CertificatesV1.CertificateSigningRequest>

    public init(_ context: ControllerContext) {
        self.context = context
        loop = ObjectLoop(context)
    }

    public func run() async {
        let settings = context.settings
        guard settings.certificateAuthority != nil || !settings.signerAuthorities.isEmpty else { return }
        await loop.run { request throws(APIError) in
            guard let authority = settings.signerAuthorities[request.spec.signerName] ?? settings.certificateAuthority
            else { return Decision(writes: []) }
            let write: Write?
            do throws(PKIError) {
                write = try Self.write(
                    request, authority, longest: context.settings.certificateDuration, now: context.time.now)
            } catch { throw .noResponse("the certificate cannot be signed: \(error.reason)") }
            return Decision(writes: write.map { [$0] } ?? [])
        }
    }

    /// Adds the certificate of an approved request, or the reason why there will be none.
    ///
    /// - Throws: ``PKIError/failed(_:)`` if another attempt may succeed.
    static func write(
        _ request: CertificatesV1.CertificateSigningRequest, _ authority: CertificateAuthority,
        longest: Duration, now: Timestamp
    ) throws(PKIError) -> Write? {
        guard request.status.conditions.findTrue("Approved") != nil,
            request.status.conditions.findTrue("Failed") == nil, request.status.certificate.isEmpty,
            let signer = Signer(rawValue: request.spec.signerName)
        else { return nil }
        var answered = request
        do throws(PKIError) {
            let asked = try CertificateRequest(pem: Array(request.spec.request))
            if let objection = signer.objection(to: asked.subject, usages: request.spec.usages) {
                return failure(of: request, objection, now: now)
            }
            let certificate = try authority.issue(
                asked, usages: Set(request.spec.usages.compactMap(CertificateUsage.init)),
                nowSeconds: now.seconds,
                validSeconds: validSeconds(asked: request.spec.expirationSeconds, longest: longest))
            answered.status.certificate = .init(try certificate.pem())
        } catch {
            if case .failed = error { throw error }
            return failure(of: request, error.reason, now: now)
        }
        return .updatePart(answered.tree, "status")
    }

    /// The clocks of some clients are five minutes behind, so that less than ten is of no use.
    private static let shortestSeconds: Int64 = 600

    static func validSeconds(asked: Int?, longest: Duration) -> Int64 {
        let longest = longest.components.seconds
        guard let asked else { return longest }
        return min(max(Int64(asked), shortestSeconds), longest)
    }

    private static func failure(
        of request: CertificatesV1.CertificateSigningRequest, _ message: String, now: Timestamp
    ) -> Write {
        var failed = request
        failed.status.conditions.append(
            CertificatesV1.CertificateSigningRequestCondition {
                $0.type = "Failed"
                $0.status = "True"
                $0.reason = "SignerValidationFailure"
                $0.message = message
                $0.lastUpdateTime = now.wholeSeconds
            })
        return .updatePart(failed.tree, "status")
    }
}
