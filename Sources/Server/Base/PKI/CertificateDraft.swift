internal import COpenSSL

/// A certificate before it is signed.
final class CertificateDraft {
    private let handle: CertificateHandle

    convenience init(key: PublicKey, commonName: String, organizations: [String] = []) throws(PKIError) {
        try self.init(
            key: key,
            subject: organizations.map { (NID_organizationName, $0) } + [(NID_commonName, commonName)])
    }

    /// Takes over the attributes of a request's subject that have a meaning everywhere.
    convenience init(key: PublicKey, subjectOf request: CertificateRequest) throws(PKIError) {
        let name = unsafe X509_REQ_get_subject_name(request.handle.raw)
        let others = [
            NID_countryName, NID_organizationName, NID_organizationalUnitName, NID_localityName,
            NID_stateOrProvinceName,
        ]
        var subject = others.flatMap { kind in unsafe texts(of: kind, in: name).map { (kind, $0) } }
        if !request.commonName.isEmpty { subject.append((NID_commonName, request.commonName)) }
        try self.init(key: key, subject: subject)
    }

    private init(key: PublicKey, subject: [(attribute: Int32, value: String)]) throws(PKIError) {
        ERR_clear_error()
        guard let raw = unsafe X509_new() else { throw .failed(popOpenSSLError()) }
        unsafe handle = CertificateHandle(owning: raw)
        try Self.require(unsafe X509_set_version(raw, Int(X509_VERSION_3)), "version")
        try Self.require(unsafe X509_set_pubkey(raw, key.handle.raw), "key")
        try setSerialNumber()
        for (attribute, value) in subject { try addSubject(attribute, value) }
    }

    private static func require(_ result: Int32, _ what: String) throws(PKIError) {
        guard result > 0 else { throw .failed("\(what): \(popOpenSSLError())") }
    }

    /// Random, 127 bits, so it is unique without a counter.
    private func setSerialNumber() throws(PKIError) {
        var bytes = SecureRandom.bytes(count: 16)
        bytes[0] &= 0x7f
        guard let number = unsafe BN_bin2bn(bytes, Int32(bytes.count), nil) else {
            throw .failed(popOpenSSLError())
        }
        defer { unsafe BN_free(number) }
        let serial = unsafe BN_to_ASN1_INTEGER(number, X509_get_serialNumber(handle.raw))
        guard unsafe serial != nil else { throw .failed(popOpenSSLError()) }
    }

    /// Adds a value of any length. X.520 allows 64 characters in a CN, but the name of a node can have 253, and
    /// Kubernetes' clients and servers have no limit.
    private func addSubject(_ attribute: Int32, _ value: String) throws(PKIError) {
        let bytes = Array(value.utf8)
        ERR_clear_error()
        // Given as a finished string, OpenSSL takes the value as it is. As text, it would check its length.
        let result = unsafe X509_NAME_add_entry_by_NID(
            X509_get_subject_name(handle.raw), attribute,
            bytes.allSatisfy(Self.isPrintable) ? V_ASN1_PRINTABLESTRING : V_ASN1_UTF8STRING, bytes,
            Int32(bytes.count), -1, 0)
        guard result == 1 else {
            throw .unsupported("subject \(value): \(popOpenSSLError())")
        }
    }

    /// Whether ASN.1's PrintableString has the character.
    private static func isPrintable(_ byte: UInt8) -> Bool {
        switch byte {
        case UInt8(ascii: "a")...UInt8(ascii: "z"), UInt8(ascii: "A")...UInt8(ascii: "Z"),
            UInt8(ascii: "0")...UInt8(ascii: "9"):
            true
        default: " '()+,-./:=?".utf8.contains(byte)
        }
    }

    func holds(from start: Int64, until end: Int64) throws(PKIError) {
        let notBefore = unsafe ASN1_TIME_set(X509_getm_notBefore(handle.raw), Int(start))
        let notAfter = unsafe ASN1_TIME_set(X509_getm_notAfter(handle.raw), Int(end))
        guard unsafe notBefore != nil && notAfter != nil else {
            throw .unsupported("a time that no certificate can hold")
        }
    }

    /// Adds an extension, in the syntax of OpenSSL's configuration files.
    func add(_ kind: Int32, _ value: String) throws(PKIError) {
        ERR_clear_error()
        var context = unsafe X509V3_CTX()
        unsafe X509V3_set_ctx(&context, handle.raw, handle.raw, nil, nil, 0)
        guard let part = unsafe X509V3_EXT_nconf_nid(nil, &context, kind, value) else {
            throw .failed("extension \(value): \(popOpenSSLError())")
        }
        defer { unsafe X509_EXTENSION_free(part) }
        try Self.require(unsafe X509_add_ext(handle.raw, part, -1), "extension")
    }

    /// Adds the alternative names, if there are any.
    ///
    /// - Throws: ``PKIError/unsupported(_:)`` for names of unusual kinds.
    func add(_ names: [CertificateRequest.AlternativeName]) throws(PKIError) {
        guard !names.isEmpty else { return }
        guard let list = unsafe OPENSSL_sk_new_null() else { throw .failed(popOpenSSLError()) }
        defer { unsafe GENERAL_NAMES_free(list) }
        for name in names {
            let (kind, bytes): (Int32, [UInt8]) =
                switch name {
                case .dns(let text): (GEN_DNS, Array(text.utf8))
                case .email(let text): (GEN_EMAIL, Array(text.utf8))
                case .uri(let text): (GEN_URI, Array(text.utf8))
                case .address(let bytes): (GEN_IPADD, bytes)
                case .other: throw .unsupported("an alternative name that is no DNS name, address, email or URI")
                }
            guard let entry = unsafe GENERAL_NAME_new(), unsafe OPENSSL_sk_push(list, entry) > 0,
                let value = unsafe ASN1_STRING_type_new(kind == GEN_IPADD ? V_ASN1_OCTET_STRING : V_ASN1_IA5STRING)
            else { throw .failed(popOpenSSLError()) }
            unsafe GENERAL_NAME_set0_value(entry, kind, value)
            try Self.require(unsafe ASN1_STRING_set(value, bytes, Int32(bytes.count)), "alternative name")
        }
        // The subject counts for nothing if it is empty, so that the names must be understood.
        let isCritical: Int32 = unsafe X509_NAME_entry_count(X509_get_subject_name(handle.raw)) == 0 ? 1 : 0
        try Self.require(
            unsafe X509_add1_ext_i2d(
                handle.raw, NID_subject_alt_name, UnsafeMutableRawPointer(list), isCritical, 0),
            "alternative names")
    }

    /// Returns the signed certificate. If `issuer` is nil, it is self-signed.
    func signed(by issuer: Certificate?, key: PrivateKey) throws(PKIError) -> Certificate {
        ERR_clear_error()
        let name = unsafe X509_get_subject_name(issuer?.handle.raw ?? handle.raw)
        try Self.require(unsafe X509_set_issuer_name(handle.raw, name), "issuer")
        // Go has given CAs a key identifier only since 1.15.
        if let issuer, let identifier = unsafe X509_get0_subject_key_id(issuer.handle.raw) {
            try unsafe addAuthorityKeyIdentifier(identifier)
        }
        try Self.require(unsafe X509_sign(handle.raw, key.handle.raw, key.kind.algorithm?.digest), "signature")
        return Certificate(handle: handle)
    }

    private func addAuthorityKeyIdentifier(_ identifier: UnsafePointer<ASN1_OCTET_STRING>) throws(PKIError) {
        var value = unsafe AUTHORITY_KEYID(keyid: UnsafeMutablePointer(mutating: identifier), issuer: nil, serial: nil)
        try Self.require(unsafe X509_add1_ext_i2d(handle.raw, NID_authority_key_identifier, &value, 0, 0), "extension")
    }
}
