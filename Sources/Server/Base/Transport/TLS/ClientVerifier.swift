import PKI

/// Verifies client certificates against the trusted CAs.
final class ClientVerifier: Sendable {
    /// The result of a verification, and the seconds since 1970 in which it is valid.
    struct Verdict: Equatable {
        let certificate: ConnectionInfo.PeerCertificate
        var validity: ClosedRange<Int64>
        /// As in `ConnectionInfo`.
        var proxyName: String?
    }

    /// A refused certificate is verified again after this time, because it may not be valid yet.
    private static let refusalSeconds: Int64 = 10

    private let pool: CertificatePool
    /// Verifies the certificates of front proxies; nil if there are none.
    private let proxies: ClientVerifier?

    init(_ authorities: [Certificate], proxies: ClientVerifier? = nil) {
        self.proxies = proxies
        pool = CertificatePool(authorities)
    }

    /// Verifies `certificate` as a client certificate.
    ///
    /// - Parameter chain: A `STACK_OF(X509) *` of intermediate certificates that the client sent.
    func verdict(on certificate: OpaquePointer, chain: OpaquePointer?, nowSeconds: Int64) -> Verdict {
        var verdict = unsafe ownVerdict(on: certificate, chain: chain, nowSeconds: nowSeconds)
        guard let proxies else { return verdict }
        let other = unsafe proxies.ownVerdict(on: certificate, chain: chain, nowSeconds: nowSeconds)
        if case .verified(let proxy) = other.certificate { verdict.proxyName = proxy.commonName }
        verdict.validity = verdict.validity.clamped(to: other.validity)
        return verdict
    }

    private func ownVerdict(on certificate: OpaquePointer, chain: OpaquePointer?, nowSeconds: Int64) -> Verdict {
        do throws(ChainProblem) {
            let validity: ClosedRange<Int64> =
                try unsafe pool.verify(peer: certificate, others: chain, for: .client, nowSeconds: nowSeconds)
            return unsafe Verdict(certificate: .verified(ClientCertificate(certificate)), validity: validity)
        } catch {
            return Verdict(
                certificate: .unverified(reason: "\(error)"), validity: nowSeconds...nowSeconds + Self.refusalSeconds)
        }
    }
}
