internal import COpenSSL

extension CertificateAuthority {
    /// A certificate for less than this time is valid to the end of the requested time. The others are valid from
    /// ``clockSkewSeconds`` ago for exactly the requested time.
    private static let shortSeconds: Int64 = 8 * 3600

    /// Issues the certificate that a CertificateSigningRequest asks for, never a CA's. It ends with the CA's at the
    /// latest.
    ///
    /// - Throws: ``PKIError/unsupported(_:)`` if the request is not signed with its own key, if it asks for names
    ///   that no certificate is issued for, or if the certificate could be used as a member's.
    public func issue(
        _ request: CertificateRequest, usages: Set<CertificateUsage>, nowSeconds: Int64, validSeconds: Int64
    ) throws(PKIError) -> Certificate {
        guard !request.organizations.contains(Self.memberOrganization) else {
            throw .unsupported("\(Self.memberOrganization) is for members alone")
        }
        let end = certificate.notAfterSeconds
        guard nowSeconds < end else { throw .failed("the CA's certificate has expired") }
        let draft = try CertificateDraft(key: request.publicKey, subjectOf: request)
        let start = nowSeconds - Self.clockSkewSeconds
        let isShort = validSeconds < Self.shortSeconds
        try draft.holds(from: start, until: min(end, (isShort ? nowSeconds : start) + validSeconds))
        for (part, kind, prefix) in [
            (CertificateUsage.Extension.keyUsage, NID_key_usage, "critical,"),
            (.extendedKeyUsage, NID_ext_key_usage, ""),
        ] {
            let names = Set(usages.map(\.encoding).filter { $0.part == part }.map(\.name)).sorted()
            if !names.isEmpty { try draft.add(kind, prefix + names.joined(separator: ",")) }
        }
        try draft.add(NID_basic_constraints, "critical,CA:FALSE")
        try draft.add(request.subject.alternativeNames)
        return try draft.signed(by: certificate, key: key)
    }
}
