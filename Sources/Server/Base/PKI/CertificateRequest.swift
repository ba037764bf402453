internal import COpenSSL
import Encodings

/// A certificate signing request (PKCS #10).
public struct CertificateRequest: Sendable {
    /// Whom a certificate is for.
    public struct Subject: Hashable, Sendable {
        /// The last CN, which is the Kubernetes user name.
        public var commonName: String
        /// All O in order, which are the Kubernetes groups.
        public var organizations: [String]
        public var alternativeNames: [AlternativeName]

        public init(
            commonName: String, organizations: [String] = [], alternativeNames: [AlternativeName] = []
        ) {
            self.commonName = commonName
            self.organizations = organizations
            self.alternativeNames = alternativeNames
        }
    }

    /// A further name of the subject, which servers are known by.
    public enum AlternativeName: Hashable, Sendable {
        case dns(String)
        /// 4 or 16 bytes.
        case address([UInt8])
        case email(String)
        case uri(String)
        /// A name of another kind, which no certificate is issued for.
        case other
    }

    public let subject: Subject
    let handle: CertificateRequestHandle

    public var commonName: String { subject.commonName }
    public var organizations: [String] { subject.organizations }

    /// Parses the first block of a PEM text.
    ///
    /// - Throws: ``PKIError/unreadable(_:)`` if it is not a certificate signing request.
    public init(pem: [UInt8]) throws(PKIError) {
        guard let block = PEMText(pem, isLenient: false).blocks.first, block.label == "CERTIFICATE REQUEST"
        else { throw .unreadable("PEM block type must be CERTIFICATE REQUEST") }
        let raw = unsafe block.bytes.withUnsafeBufferPointer { bytes in
            var start = bytes.baseAddress
            return unsafe d2i_X509_REQ(nil, &start, bytes.count)
        }
        guard let raw = unsafe raw else {
            throw .unreadable("damaged request: \(popOpenSSLError())")
        }
        unsafe handle = CertificateRequestHandle(owning: raw)
        let name = unsafe X509_REQ_get_subject_name(raw)
        subject = unsafe Subject(
            commonName: texts(of: NID_commonName, in: name).last ?? "",
            organizations: texts(of: NID_organizationName, in: name),
            alternativeNames: try Self.alternativeNames(of: raw))
    }

    /// The key that the certificate is for.
    ///
    /// - Throws: ``PKIError/unsupported(_:)`` if the request is not signed with it.
    var publicKey: PublicKey {
        get throws(PKIError) {
            ERR_clear_error()
            guard let raw = unsafe X509_REQ_get_pubkey(handle.raw) else {
                throw .unreadable("request without a usable key: \(popOpenSSLError())")
            }
            let key = unsafe PublicKey(handle: try KeyHandle(owning: raw))
            defer { ERR_clear_error() }
            guard unsafe X509_REQ_verify(handle.raw, raw) == 1 else {
                throw .unsupported("the request is not signed with its own key")
            }
            return key
        }
    }

    private static func alternativeNames(
        of request: OpaquePointer
    ) throws(PKIError) -> [AlternativeName] {
        let extensions = unsafe X509_REQ_get_extensions(request)
        defer { unsafe OPENSSL_sk_pop_free(extensions) { unsafe X509_EXTENSION_free(OpaquePointer($0)) } }
        ERR_clear_error()
        guard
            unsafe X509v3_get_ext_by_NID(extensions, NID_subject_alt_name, -1) >= 0
        else { return [] }
        var isCritical: Int32 = 0
        // Fails if there are several lists of names.
        guard let raw = unsafe X509V3_get_d2i(extensions, NID_subject_alt_name, &isCritical, nil)
        else { throw .unreadable("damaged alternative names: \(popOpenSSLError())") }
        let names = OpaquePointer(raw)
        defer { unsafe GENERAL_NAMES_free(names) }
        return unsafe (0..<OPENSSL_sk_num(names)).map { index in
            unsafe AlternativeName(OPENSSL_sk_value(names, index)?.assumingMemoryBound(to: GENERAL_NAME.self))
        }
    }
}

extension CertificateRequest.AlternativeName {
    fileprivate init(_ name: UnsafeMutablePointer<GENERAL_NAME>?) {
        var kind: Int32 = 0
        guard let name = unsafe name, let value = unsafe GENERAL_NAME_get0_value(name, &kind),
            [GEN_DNS, GEN_EMAIL, GEN_URI, GEN_IPADD].contains(kind)
        else {
            self = .other
            return
        }
        let string = unsafe value.assumingMemoryBound(to: ASN1_STRING.self)
        let bytes = unsafe Array(
            UnsafeBufferPointer(start: ASN1_STRING_get0_data(string), count: Int(ASN1_STRING_length(string))))
        let text = String(decoding: bytes, as: UTF8.self)
        // Spaces, control characters and what is not ASCII have no place in these names, and could hide another one.
        let isPlain = !bytes.isEmpty && bytes.allSatisfy { (0x21...0x7e).contains($0) }
        switch kind {
        case GEN_IPADD where [4, 16].contains(bytes.count): self = .address(bytes)
        case GEN_DNS where isPlain: self = .dns(text)
        case GEN_EMAIL where isPlain: self = .email(text)
        case GEN_URI where isPlain: self = .uri(text)
        default: self = .other
        }
    }
}

/// An `X509_REQ *`, freed exactly once and not modified.
@safe final class CertificateRequestHandle: @unchecked Sendable {
    let raw: OpaquePointer

    init(owning raw: OpaquePointer) { unsafe self.raw = raw }
    deinit { unsafe X509_REQ_free(raw) }
}
