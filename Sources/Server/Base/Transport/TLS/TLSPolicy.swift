internal import COpenSSL

/// The versions of TLS and the cipher suites that a server agrees to. By default these are TLS 1.2 with Go's
/// suites, and TLS 1.3.
public struct TLSPolicy: Sendable, Equatable {
    public var requiresTLS13 = false
    /// For TLS 1.2, by OpenSSL's names; nil for ``standardSuites``.
    private var cipherSuites: [String]?

    /// Go's defaults for TLS 1.2, which all have forward secrecy. Clients offer them too.
    static let standardSuites: String = [
        "AES128-GCM-SHA256", "AES256-GCM-SHA384", "CHACHA20-POLY1305", "AES128-SHA", "AES256-SHA",
    ]
    .map { "ECDHE-ECDSA-\($0):ECDHE-RSA-\($0)" }.joined(separator: ":")

    public init() {}

    /// Limits TLS 1.2 to the suites for which this is called. As in Go, those of TLS 1.3 are always on.
    ///
    /// - Parameter name: IANA's, or Go's older one without `_SHA256` after `_POLY1305`.
    /// - Returns: False for an unknown name.
    public mutating func allow(cipherSuite name: String) -> Bool {
        let name = name.hasSuffix("_POLY1305") ? name + "_SHA256" : name
        let own = unsafe String(cString: OPENSSL_cipher_name(name))
        // Hardening guides list suites that OpenSSL is built without.
        let isRetired =
            name.hasPrefix("TLS_") && (name.hasSuffix("_3DES_EDE_CBC_SHA") || name.hasSuffix("_RC4_128_SHA"))
        guard own != "(NONE)" || isRetired else { return false }
        let isOfTLS13 = own == name
        cipherSuites = (cipherSuites ?? []) + (isRetired || isOfTLS13 ? [] : [own])
        return true
    }

    func apply(to context: TLSContext) throws(TLSError) {
        if requiresTLS13 || cipherSuites == [] { unsafe martlet_ssl_ctx_min_tls13(context.raw) }
        guard let cipherSuites, !cipherSuites.isEmpty else { return }
        ERR_clear_error()
        // Those that HTTP/2 forbids go last.
        let list = (cipherSuites + ["+SHA256", "+SHA1", "+kRSA"]).joined(separator: ":")
        guard unsafe SSL_CTX_set_cipher_list(context.raw, list) == 1 else {
            throw .unusableIdentity("cipher suites: \(popOpenSSLError())")
        }
    }
}
