internal import COpenSSL
import Encodings

/// An X.509 certificate.
public struct Certificate: Sendable {
    let handle: CertificateHandle

    public init(der: [UInt8]) throws(PKIError) {
        ERR_clear_error()
        let raw = unsafe der.withUnsafeBufferPointer { bytes in
            var start = bytes.baseAddress
            return unsafe d2i_X509(nil, &start, bytes.count)
        }
        guard let raw = unsafe raw else {
            throw .unreadable("damaged certificate: \(popOpenSSLError())")
        }
        unsafe handle = CertificateHandle(owning: raw)
    }

    /// Parses the first certificate of a PEM text.
    public init(pem: [UInt8]) throws(PKIError) {
        guard let first = try Self.all(pem: pem).first else {
            throw .unreadable("no PEM certificate")
        }
        self = first
    }

    /// Parses the first certificate of a ``chain(pem:)``.
    public init(leafOf pem: [UInt8]) throws(PKIError) {
        guard let first = try Self.chain(pem: pem).first else { throw .unreadable("no PEM certificate") }
        self = first
    }

    init(handle: CertificateHandle) {
        self.handle = handle
    }

    /// - Parameter raw: An `X509 *`, which its owner may free afterwards.
    package init(sharing raw: OpaquePointer) {
        unsafe X509_up_ref(raw)
        unsafe handle = CertificateHandle(owning: raw)
    }

    /// Returns the certificates in a bundle of servers' CAs. As in Go, damaged ones are skipped.
    package static func readable(inBundle pem: [UInt8]) -> [Certificate] {
        PEMText(pem, isLenient: true).authorities.map(\.bytes).compactMap { (der: [UInt8]) -> Certificate? in
            // OpenSSL ignores bytes after a certificate.
            guard (try? DERElement(parsing: der[...])) != nil else { return nil }
            return try? Certificate(der: der)
        }
    }

    /// - Parameter bio: A `BIO *` with a bundle.
    package static func readable(from bio: OpaquePointer) -> [Certificate] {
        var pem: [UInt8] = []
        let chunkBytes: Int32 = 16_384
        var chunk = [UInt8](repeating: 0, count: Int(chunkBytes))
        while true {
            let count: Int32 = unsafe BIO_read(bio, &chunk, chunkBytes)
            guard count > 0 else { return readable(inBundle: pem) }
            pem += chunk.prefix(Int(count))
        }
    }

    /// - Parameter store: An `X509_STORE *`.
    package func add(to store: OpaquePointer?) { unsafe X509_STORE_add_cert(store, handle.raw) }

    /// - Parameter body: Gets an `X509 *`.
    package func withRaw(_ body: (OpaquePointer) -> Bool) -> Bool {
        withExtendedLifetime(handle) { unsafe body(handle.raw) }
    }

    /// Parses every certificate of a PEM text, in order. As in Go, a block that is not valid PEM or has headers is
    /// skipped.
    public static func all(pem: [UInt8]) throws(PKIError) -> [Certificate] {
        try parse(PEMText(pem, isLenient: true).authorities)
    }

    /// Parses the chain that a server or a client presents. As in Go, its blocks may have headers.
    public static func chain(pem: [UInt8]) throws(PKIError) -> [Certificate] {
        try parse(PEMText(pem, isLenient: true).chain)
    }

    private static func parse(_ blocks: [PEMText.Block]) throws(PKIError) -> [Certificate] {
        guard blocks.count <= PEMText.blocksMax else { throw .unreadable("too many PEM blocks") }
        return try blocks.map { (block) throws(PKIError) in try Certificate(der: block.bytes) }
    }

    /// Returns the lines in which the blocks begin that ``all(pem:)`` or ``chain(pem:)`` skips.
    package static func skippedLines(in pem: [UInt8], isChain: Bool = false) -> [Int] {
        let text = PEMText(pem, isLenient: true)
        let used: Set<Int> = Set((isChain ? text.chain : text.authorities).map(\.line))
        return (text.blocks + text.damaged).filter { $0.isCertificate && !used.contains($0.line) }.map(\.line).sorted()
    }

    public func der() throws(PKIError) -> [UInt8] {
        try unsafe bytesWritten("certificate") { unsafe i2d_X509_bio($0, handle.raw) }
    }

    public func pem() throws(PKIError) -> [UInt8] {
        try unsafe bytesWritten("certificate") { unsafe PEM_write_bio_X509($0, handle.raw) }
    }

    /// The subject's last CN, which is the Kubernetes user name.
    public var commonName: String { subject(NID_commonName).last ?? "" }

    /// The subject's Os in order, which are the Kubernetes groups.
    public var organizations: [String] { subject(NID_organizationName) }

    /// Seconds since 1970.
    public var notBeforeSeconds: Int64 {
        unsafe martlet_asn1_seconds(X509_get0_notBefore(handle.raw))
    }

    /// Seconds since 1970.
    public var notAfterSeconds: Int64 {
        unsafe martlet_asn1_seconds(X509_get0_notAfter(handle.raw))
    }

    /// As in Go: by its basic constraints, or as a root of X.509 version 1, which has none.
    public var isCA: Bool {
        let (byConstraints, byVersion): (Int32, Int32) = (1, 3)
        return unsafe [byConstraints, byVersion].contains(X509_check_ca(handle.raw))
    }

    /// Returns a PEM text that can be published: unchanged, or only its certificates if it mentions a private key.
    public static func withoutKeys(_ pem: [UInt8]) throws(PKIError) -> [UInt8] {
        guard pem.indices.contains(where: { pem[$0...].starts(with: "PRIVATE".utf8) }) else { return pem }
        return try all(pem: pem).map { (one) throws(PKIError) in try one.pem() }.flatMap { $0 }
    }

    public var publicKey: PublicKey {
        get throws(PKIError) {
            ERR_clear_error()
            guard let raw = unsafe X509_get_pubkey(handle.raw) else {
                throw .unreadable("certificate without a usable key: \(popOpenSSLError())")
            }
            return unsafe PublicKey(handle: try KeyHandle(owning: raw))
        }
    }

    /// Whether the certificate contains the public key of `key`.
    public func belongs(to key: PrivateKey) -> Bool {
        defer { ERR_clear_error() }
        return unsafe X509_check_private_key(handle.raw, key.handle.raw) == 1
    }

    /// Whether the certificate is valid for a server with this DNS name or IP address.
    public func isValid(forServer name: String) -> Bool {
        defer { ERR_clear_error() }
        return unsafe X509_check_ip_asc(handle.raw, name, 0) == 1
            || X509_check_host(handle.raw, name, name.utf8.count, 0, nil) == 1
    }

    private func subject(_ attribute: Int32) -> [String] {
        unsafe texts(of: attribute, in: X509_get_subject_name(handle.raw))
    }
}

/// Returns the values of an attribute of a certificate's subject, in order.
///
/// - Parameter subject: An `X509_NAME *`.
package func texts(of attribute: Int32, in subject: OpaquePointer?) -> [String] {
    unsafe texts(of: OBJ_nid2obj(attribute), in: subject)
}

/// Returns the values of an attribute for which OpenSSL may have no number.
///
/// - Parameter attribute: An `ASN1_OBJECT *`.
package func texts(of attribute: OpaquePointer?, in subject: OpaquePointer?) -> [String] {
    var found: [String] = []
    var index = unsafe X509_NAME_get_index_by_OBJ(subject, attribute, -1)
    while index >= 0 {
        let entry = unsafe X509_NAME_get_entry(subject, index)
        var text: UnsafeMutablePointer<UInt8>?
        let count = unsafe ASN1_STRING_to_UTF8(&text, X509_NAME_ENTRY_get_data(entry))
        if count >= 0, let bytes = unsafe text {
            let buffer = unsafe UnsafeBufferPointer(start: bytes, count: Int(count))
            unsafe found.append(String(decoding: buffer, as: UTF8.self))
            unsafe CRYPTO_free(bytes, nil, 0)
        }
        index = unsafe X509_NAME_get_index_by_OBJ(subject, attribute, index)
    }
    return found
}

/// An `X509 *`, freed exactly once and not modified.
@safe final class CertificateHandle: @unchecked Sendable {
    let raw: OpaquePointer

    init(owning raw: OpaquePointer) { unsafe self.raw = raw }
    deinit { unsafe X509_free(raw) }
}
