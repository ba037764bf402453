internal import COpenSSL

/// What Go's crypto/x509 and crypto/tls require of a chain whose signatures are correct.
struct ChainRules {
    /// All that the peer has sent.
    let presented: [Certificate]
    let purpose: CertificatePool.Purpose
    let nowSeconds: Int64

    /// Returns the seconds since 1970 in which the chain is valid.
    ///
    /// - Parameter chain: From the peer's certificate to the trusted one.
    func check(_ chain: [Certificate]) throws(ChainProblem) -> ClosedRange<Int64> {
        var below: [CertificateFields] = []
        for certificate in chain {
            do throws(CertificateDefect) {
                below.append(try fields(of: certificate, above: below, isTrusted: below.count == chain.count - 1))
            } catch { throw .rejected(certificate: certificate.label, reason: error.reason) }
        }
        // Go ends the handshake for these, even if the chain does not need them.
        for certificate in presented.dropFirst() {
            do throws(CertificateDefect) { try CertificateFields(certificate).key.checkSizeInHandshake() } catch {
                throw .rejected(certificate: certificate.label, reason: error.reason)
            }
        }
        let start: Int64 = chain.map(\.notBeforeSeconds).reduce(.min, max)
        let end: Int64 = chain.map(\.notAfterSeconds).reduce(.max, min)
        guard nowSeconds >= start else { throw .notYetValid }
        guard nowSeconds <= end else { throw .expired }
        guard chain.allSatisfy(allowsPurpose) else { throw .wrongPurpose }
        if below.contains(where: \.restrictsPolicies), !Self.hasValidPolicies(chain) {
            throw .rejected(certificate: chain[0].label, reason: "lacks a certificate policy that its chain requires")
        }
        if case .server(let name?) = purpose, !GeneralName.identifies(server: name, below[0].names) {
            throw .wrongName(name)
        }
        return start...end
    }

    private func fields(
        of certificate: Certificate, above below: [CertificateFields], isTrusted: Bool
    ) throws(CertificateDefect) -> CertificateFields {
        if !isTrusted, !certificate.hasAllowedSignatureAlgorithm {
            throw CertificateDefect("has a weak or unsupported signature (\(certificate.signatureAlgorithm))")
        }
        let fields = try CertificateFields(certificate)
        if fields.hasUnhandledCriticalExtension { throw CertificateDefect("has an unsupported critical extension") }
        guard !below.isEmpty else {
            try fields.key.checkForPeer()
            return fields
        }
        try fields.key.checkForIssuer()
        guard certificate.maySign(isTrusted: isTrusted) else { throw CertificateDefect("may not sign certificates") }
        let intermediatesMax: Int = unsafe X509_get_pathlen(certificate.handle.raw)
        guard intermediatesMax < 0 || below.count - 1 <= intermediatesMax else {
            throw CertificateDefect("has more CAs below it than its path length allows")
        }
        try fields.constraints?.check(below.flatMap(\.names))
        return fields
    }

    /// Only the extended key usage counts. A certificate without one allows everything.
    private func allowsPurpose(_ certificate: Certificate) -> Bool {
        let usage: Int32 = if case .client = purpose { XKU_SSL_CLIENT } else { XKU_SSL_SERVER }
        return unsafe X509_get_extended_key_usage(certificate.handle.raw) & UInt32(usage | XKU_ANYEKU) != 0
    }

    private static func hasValidPolicies(_ chain: [Certificate]) -> Bool {
        let certificates = unsafe OPENSSL_sk_new_null()
        let policies = unsafe OPENSSL_sk_new_null()
        var tree: OpaquePointer?
        defer {
            unsafe X509_policy_tree_free(tree)
            unsafe OPENSSL_sk_free(certificates)
            unsafe OPENSSL_sk_free(policies)
            extendLifetime(chain)
        }
        guard chain.allSatisfy({ unsafe OPENSSL_sk_push(certificates, UnsafeRawPointer($0.handle.raw)) > 0 }),
            unsafe OPENSSL_sk_push(policies, UnsafeRawPointer(OBJ_nid2obj(NID_any_policy))) > 0
        else { return false }
        var isExplicit: Int32 = 0
        return unsafe X509_policy_check(&tree, &isExplicit, certificates, policies, 0) == X509_PCY_TREE_VALID
    }
}
