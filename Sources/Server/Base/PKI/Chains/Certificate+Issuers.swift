internal import COpenSSL

extension Certificate {
    private static let labelBytesMax: Int = 256

    /// Whether `issuer`, if it is trusted, has issued this certificate. Checks no validity period, purpose or name.
    public func isSigned(by issuer: Certificate) throws(PKIError) -> Bool {
        _ = try issuer.publicKey
        defer { ERR_clear_error() }
        return issuerDER == issuer.subjectDER && issuer.maySign(isTrusted: true) && hasAllowedSignatureAlgorithm
            && hasSignature(of: issuer)
    }

    /// Whether clients that find issuers by their key identifiers, such as curl, would find this one.
    package func hasKeyIdentifier(of issuer: Certificate) -> Bool {
        defer { ERR_clear_error() }
        return unsafe X509_check_issued(issuer.handle.raw, handle.raw) == X509_V_OK
    }

    var subjectDER: [UInt8] { unsafe Self.der(ofName: X509_get_subject_name(handle.raw)) }
    var issuerDER: [UInt8] { unsafe Self.der(ofName: X509_get_issuer_name(handle.raw)) }

    /// The subject and the issuer, in printable ASCII.
    var label: String {
        let subject: String = unsafe Self.text(ofName: X509_get_subject_name(handle.raw))
        let issuer: String = unsafe Self.text(ofName: X509_get_issuer_name(handle.raw))
        return "\"\(subject)\" of the issuer \"\(issuer)\""
    }

    func isSame(as other: Certificate) -> Bool { unsafe X509_cmp(handle.raw, other.handle.raw) == 0 }

    /// Whether both have the same subject, key and alternative names. A chain has only one such certificate.
    func hasIdentity(of other: Certificate) -> Bool {
        guard subjectDER == other.subjectDER, alternativeNamesDER == other.alternativeNamesDER else { return false }
        return unsafe X509_PUBKEY_eq(X509_get_X509_PUBKEY(handle.raw), X509_get_X509_PUBKEY(other.handle.raw)) == 1
    }

    /// With any algorithm.
    func hasSignature(of issuer: Certificate) -> Bool {
        guard let key = unsafe X509_get0_pubkey(issuer.handle.raw) else { return false }
        return unsafe X509_verify(handle.raw, key) == 1
    }

    var signatureAlgorithm: String {
        guard let name = unsafe OBJ_nid2ln(X509_get_signature_nid(handle.raw)) else { return "unknown" }
        return unsafe String(cString: name)
    }

    var hasAllowedSignatureAlgorithm: Bool {
        switch unsafe X509_get_signature_nid(handle.raw) {
        case NID_sha256WithRSAEncryption, NID_sha384WithRSAEncryption, NID_sha512WithRSAEncryption,
            NID_ecdsa_with_SHA256, NID_ecdsa_with_SHA384, NID_ecdsa_with_SHA512, NID_ED25519:
            return true
        case NID_rsassaPss:
            // Go takes the parameters that TLS does: one of those digests throughout, and a salt of its length.
            var digest: Int32 = 0
            var flags: UInt32 = 0
            guard unsafe X509_get_signature_info(handle.raw, &digest, nil, nil, &flags) == 1 else { return false }
            return [NID_sha256, NID_sha384, NID_sha512].contains(digest) && flags & UInt32(X509_SIG_INFO_TLS) != 0
        default: return false
        }
    }

    /// - Parameter isTrusted: Such a certificate can be older than X.509 version 3, which has added basic constraints.
    func maySign(isTrusted: Bool) -> Bool {
        if unsafe X509_get_version(handle.raw) < Int(X509_VERSION_3) { return isTrusted }
        return unsafe X509_check_ca(handle.raw) == 1
    }

    private var alternativeNamesDER: [UInt8]? {
        guard let found = unsafe X509_get_ext(handle.raw, X509_get_ext_by_NID(handle.raw, NID_subject_alt_name, -1))
        else { return nil }
        let data = unsafe X509_EXTENSION_get_data(found)
        return unsafe Array(
            UnsafeBufferPointer(start: ASN1_STRING_get0_data(data), count: Int(ASN1_STRING_length(data))))
    }

    private static func der(ofName name: OpaquePointer?) -> [UInt8] {
        var start: UnsafePointer<UInt8>?
        var count: Int = 0
        guard unsafe X509_NAME_get0_der(name, &start, &count) == 1 else { return [] }
        return unsafe Array(UnsafeBufferPointer(start: start, count: count))
    }

    private static func text(ofName name: OpaquePointer?) -> String {
        var text = [CChar](repeating: 0, count: labelBytesMax)
        _ = unsafe X509_NAME_oneline(name, &text, Int32(labelBytesMax))
        return String(decoding: text.prefix { $0 != 0 }.map(UInt8.init(bitPattern:)), as: UTF8.self)
    }
}
