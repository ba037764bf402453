internal import COpenSSL

/// A CA's certificate and key. Issues certificates.
public struct CertificateAuthority: Sendable {
    /// Certificates are valid from this long before now, for clients whose clocks are behind.
    static let clockSkewSeconds: Int64 = 300

    public let certificate: Certificate
    public let key: PrivateKey

    /// Signs a trial certificate, so that a CA that cannot sign is noticed before anybody needs it.
    ///
    /// - Throws: ``PKIError/unsupported(_:)`` if the key does not match the certificate, or it is not a CA's.
    public init(certificate: Certificate, key: PrivateKey) throws(PKIError) {
        guard certificate.belongs(to: key) else {
            throw .unsupported("the key does not belong to the CA's certificate")
        }
        guard certificate.isCA else { throw .unsupported("the certificate is not a CA's") }
        self.certificate = certificate
        self.key = key
        let trial: Certificate = try issueClient(
            commonName: "trial", organizations: [], key: key.publicKey, nowSeconds: 0, validSeconds: 0)
        guard try trial.isSigned(by: certificate) else {
            throw .unsupported("the CA's certificate does not verify what its key signs")
        }
    }

    /// Creates a self-signed CA.
    ///
    /// - Parameters:
    ///   - key: The CA's key; nil creates one.
    ///   - nowSeconds: Seconds since 1970.
    ///   - validSeconds: Validity from now on.
    public static func makeSelfSigned(
        commonName: String, key: PrivateKey? = nil, nowSeconds: Int64, validSeconds: Int64
    ) throws(PKIError) -> CertificateAuthority {
        let key = if let key { key } else { try PrivateKey.makeP256() }
        let draft = try CertificateDraft(key: key.publicKey, commonName: commonName)
        try draft.holds(from: nowSeconds - clockSkewSeconds, until: nowSeconds + validSeconds)
        try draft.add(NID_basic_constraints, "critical,CA:TRUE")
        try draft.add(
            NID_key_usage,
            "critical,digitalSignature,keyEncipherment,keyCertSign,cRLSign")
        try draft.add(NID_subject_key_identifier, "hash")
        return try CertificateAuthority(certificate: draft.signed(by: nil, key: key), key: key)
    }

    /// Issues a server's certificate. Its validity begins with the CA's.
    ///
    /// - Parameter names: DNS names and IP addresses, at least one.
    public func issueServer(
        commonName: String, names: [String], key: PublicKey, nowSeconds: Int64,
        validSeconds: Int64
    ) throws(PKIError) -> Certificate {
        guard !names.isEmpty else { throw .unsupported("a server's certificate without names") }
        let draft = try leafDraft(
            commonName: commonName, organizations: [], key: key,
            from: certificate.notBeforeSeconds,
            until: nowSeconds + validSeconds)
        try draft.add(NID_ext_key_usage, "serverAuth")
        try draft.add(NID_subject_alt_name, Self.alternativeNames(names))
        return try draft.signed(by: certificate, key: self.key)
    }

    /// Issues a client's certificate: `commonName` is the user, `organizations` are the groups.
    ///
    /// - Throws: ``PKIError/unsupported(_:)`` if the certificate could be used as a member's.
    public func issueClient(
        commonName: String, organizations: [String], key: PublicKey,
        nowSeconds: Int64, validSeconds: Int64
    )
        throws(PKIError) -> Certificate
    {
        guard !organizations.contains(Self.memberOrganization) else {
            throw .unsupported("\(Self.memberOrganization) is for members alone")
        }
        let draft = try leafDraft(
            commonName: commonName, organizations: organizations, key: key,
            from: nowSeconds - Self.clockSkewSeconds,
            until: nowSeconds + validSeconds)
        try draft.add(NID_ext_key_usage, "clientAuth")
        return try draft.signed(by: certificate, key: self.key)
    }

    /// The organization in the certificates of cluster members.
    public static let memberOrganization = "martlet:members"

    /// Issues a member's certificate, for connections between members in both directions. No other method can
    /// issue one, so that API clients cannot impersonate a member. A member issues its own certificate at each
    /// start. The validity begins with the CA's, because the clocks of other members may be days behind.
    ///
    /// - Parameter name: The member's name, 1 to 64 characters.
    public func issueMember(name: String, key: PublicKey, nowSeconds: Int64, validSeconds: Int64)
        throws(PKIError) -> Certificate
    {
        let draft = try leafDraft(
            commonName: name, organizations: [Self.memberOrganization],
            key: key, from: certificate.notBeforeSeconds,
            until: nowSeconds + validSeconds)
        try draft.add(NID_ext_key_usage, "serverAuth,clientAuth")
        return try draft.signed(by: certificate, key: self.key)
    }

    private func leafDraft(
        commonName: String, organizations: [String], key: PublicKey,
        from startSeconds: Int64, until endSeconds: Int64
    )
        throws(PKIError) -> CertificateDraft
    {
        let draft = try CertificateDraft(
            key: key, commonName: commonName,
            organizations: organizations)
        try draft.holds(from: startSeconds, until: endSeconds)
        try draft.add(NID_basic_constraints, "critical,CA:FALSE")
        try draft.add(NID_key_usage, "critical,digitalSignature,keyEncipherment")
        return draft
    }

    /// Returns the names in OpenSSL's format, such as `DNS:localhost,IP:127.0.0.1`. Validates each name, so
    /// that it cannot add another one.
    private static func alternativeNames(_ names: [String]) throws(PKIError) -> String {
        var parts: [String] = []
        for name in names {
            guard isServerName(name) else { throw .unsupported("\(name) is no DNS name") }
            parts.append((isAddress(name) ? "IP:" : "DNS:") + name)
        }
        return parts.joined(separator: ",")
    }

    /// Whether a server's certificate can be for `name`: an IP address or a DNS name, also one such as `*.example.com`.
    public static func isServerName(_ name: String) -> Bool { isAddress(name) || isDNSName(name) }

    private static func isAddress(_ name: String) -> Bool {
        guard let address = unsafe a2i_IPADDRESS(name) else {
            ERR_clear_error()
            return false
        }
        unsafe ASN1_OCTET_STRING_free(address)
        return true
    }

    private static func isDNSName(_ name: String) -> Bool {
        (1...253).contains(name.utf8.count)
            && name.utf8.allSatisfy { byte in
                switch byte {
                case 48...57, 65...90, 97...122: true
                case UInt8(ascii: "-"), UInt8(ascii: "."), UInt8(ascii: "_"), UInt8(ascii: "*"): true
                default: false
                }
            }
    }
}
