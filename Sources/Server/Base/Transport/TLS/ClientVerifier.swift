internal import COpenSSL

/// Verifies client certificates against the trusted CAs. Owns an `X509_STORE *`.
///
/// Every certificate in the store is a trust anchor, so an intermediate CA works without its root.
@safe final class ClientVerifier: @unchecked Sendable {
    /// The result of a verification, and the seconds since 1970 in which it is valid.
    struct Verdict: Equatable {
        let certificate: ConnectionInfo.PeerCertificate
        var validity: ClosedRange<Int64>
        /// As in `ConnectionInfo`.
        var proxyName: String?
    }

    /// A refused certificate is verified again after this time, because it may not be valid yet.
    private static let refusalSeconds: Int64 = 10

    /// OpenSSL does the locking.
    private let store: OpaquePointer
    /// Verifies the certificates of front proxies; nil if there are none.
    private let proxies: ClientVerifier?

    init(_ authorities: CertificateList, proxies: ClientVerifier? = nil) throws(TLSError) {
        self.proxies = proxies
        ERR_clear_error()
        guard let store = unsafe X509_STORE_new() else {
            throw .unusableIdentity("client CA: \(popOpenSSLError())")
        }
        // The formatter would join `unsafe` and the name.
        // swift-format-ignore
        for unsafe authority in unsafe authorities.raw { unsafe X509_STORE_add_cert(store, authority) }
        unsafe martlet_store_verify_as_go(store, 0)
        unsafe self.store = store
    }

    deinit { unsafe X509_STORE_free(store) }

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
        defer { ERR_clear_error() }
        let refusalValidity = nowSeconds...nowSeconds + Self.refusalSeconds
        guard let context = unsafe X509_STORE_CTX_new() else {
            return Verdict(certificate: .unverified(reason: "no memory"), validity: refusalValidity)
        }
        defer { unsafe X509_STORE_CTX_free(context) }
        guard unsafe X509_STORE_CTX_init(context, store, certificate, chain) == 1 else {
            return Verdict(certificate: .unverified(reason: "no memory"), validity: refusalValidity)
        }
        unsafe X509_STORE_CTX_set_purpose(context, X509_PURPOSE_SSL_CLIENT)
        unsafe X509_STORE_CTX_set_time(context, 0, Int(nowSeconds))
        guard unsafe X509_verify_cert(context) == 1 else {
            let reason = verificationText(Int(unsafe X509_STORE_CTX_get_error(context)))
            return Verdict(certificate: .unverified(reason: reason), validity: refusalValidity)
        }
        var (from, until) = (Int64.min, Int64.max)
        unsafe martlet_chain_validity(context, &from, &until)
        return unsafe Verdict(
            certificate: .verified(ClientCertificate(certificate)),
            validity: min(from, nowSeconds)...max(until, nowSeconds))
    }
}

func verificationText(_ verdict: Int) -> String {
    unsafe String(cString: X509_verify_cert_error_string(verdict))
}
