internal import COpenSSL
import Encodings
import PKI

/// State shared by all TLS connections of a server or a client. Owns its `SSL_CTX *`.
@safe package final class TLSContext: @unchecked Sendable {
    let raw: OpaquePointer
    let isServer: Bool
    /// Verifies client certificates; nil if the server requests none.
    private(set) var clientVerifier: ClientVerifier?
    /// Verifies the certificates of servers; nil if the client accepts any.
    private(set) var serverAuthorities: CertificatePool?
    /// The contexts for certain server names. Not changed once there are connections.
    private var named: [(context: TLSContext, names: [String], certificate: Certificate)] = []

    private init(isServer: Bool) throws(TLSError) {
        ERR_clear_error()
        let method = unsafe isServer ? TLS_server_method() : TLS_client_method()
        guard let raw = unsafe SSL_CTX_new(method) else {
            throw .unusableIdentity(popOpenSSLError())
        }
        unsafe self.raw = raw
        self.isServer = isServer
        unsafe martlet_ssl_ctx_min_tls12(raw)
        unsafe martlet_ssl_ctx_mode(raw)
        unsafe martlet_ssl_ctx_options(raw)
        unsafe martlet_ssl_ctx_no_cache(raw)
        unsafe martlet_ssl_ctx_groups(raw, "X25519:P-256:P-384:P-521")
        guard unsafe SSL_CTX_set_cipher_list(raw, TLSPolicy.standardSuites) == 1 else {
            throw .unusableIdentity("cipher suites: \(popOpenSSLError())")
        }
    }

    deinit { unsafe SSL_CTX_free(raw) }

    /// For an HTTP server. Client certificates are optional.
    static func server(_ configuration: TLSConfiguration) throws(TLSError) -> TLSContext {
        let context = try listener(configuration)
        unsafe martlet_ssl_ctx_serve_http(context.raw)
        try configuration.policy.apply(to: context)
        for entry in configuration.named {
            var other: TLSConfiguration = configuration
            other.named = []
            other.certificateChainPEM = entry.chainPEM
            other.privateKeyPEM = entry.keyPEM
            let certificate: Certificate
            do throws(PKIError) { certificate = try Certificate(leafOf: entry.chainPEM) } catch {
                throw .unusableIdentity("\(error)")
            }
            context.named.append((try server(other), entry.names, certificate))
        }
        if !context.named.isEmpty { context.selectByName() }
        return context
    }

    /// Has each handshake switch to the context for the name that the client asks for. Its session keeps this context.
    private func selectByName() {
        unsafe martlet_ssl_ctx_on_server_name(
            raw,
            { ssl, _, argument in
                guard let argument = unsafe argument,
                    let text = unsafe SSL_get_servername(ssl, TLSEXT_NAMETYPE_host_name)
                else { return SSL_TLSEXT_ERR_OK }
                let name: String = unsafe String(cString: text).lowercased()
                let wildcard: String = "*" + name.drop { $0 != "." }
                let named = unsafe Unmanaged<TLSContext>.fromOpaque(argument).takeUnretainedValue().named
                // As in Kubernetes, given names take precedence over those of certificates.
                let found =
                    named.first { $0.names.contains(name) } ?? named.first { $0.names.contains(wildcard) }
                    ?? named.first { $0.names.isEmpty && $0.certificate.isValid(forServer: name) }
                if let found { unsafe SSL_set_SSL_CTX(ssl, found.context.raw) }
                return SSL_TLSEXT_ERR_OK
            }, Unmanaged.passUnretained(self).toOpaque())
    }

    /// For a member that accepts connections from other members (ALPN `martlet-peer/1`) and from new ones (ALPN
    /// `martlet-join/1`). The caller must authenticate the peer by its certificate.
    package static func member(_ configuration: TLSConfiguration) throws(TLSError) -> TLSContext {
        let context = try listener(configuration)
        unsafe martlet_ssl_ctx_serve_members(context.raw)
        unsafe martlet_ssl_ctx_min_tls13(context.raw)
        return context
    }

    private static func listener(_ configuration: TLSConfiguration) throws(TLSError) -> TLSContext {
        let context = try TLSContext(isServer: true)
        try context.useIdentity(
            chainPEM: configuration.certificateChainPEM,
            keyPEM: configuration.privateKeyPEM)
        unsafe martlet_ssl_ctx_no_resumption(context.raw)
        if !configuration.clientCAsPEM.isEmpty {
            let authorities = try context.announce(configuration.clientCAsPEM, called: "client CA")
            unsafe martlet_ssl_ctx_ask_for_certificate(context.raw)
            var proxies: ClientVerifier?
            if !configuration.proxyCAsPEM.isEmpty {
                proxies = ClientVerifier(try context.announce(configuration.proxyCAsPEM, called: "front proxies' CA"))
            }
            context.clientVerifier = ClientVerifier(authorities, proxies: proxies)
        }
        return context
    }

    /// - Parameters:
    ///   - serverCAsPEM: The trusted CAs; empty for the system's.
    ///   - verifiesServer: Whether a server without a valid certificate is refused.
    static func client(
        serverCAsPEM: [UInt8], chainPEM: [UInt8], keyPEM: [UInt8], verifiesServer: Bool = true,
        system: @autoclosure () -> SystemAuthorities = .shared
    ) throws(TLSError) -> TLSContext {
        let context = try TLSContext(isServer: false)
        if !chainPEM.isEmpty { try context.useIdentity(chainPEM: chainPEM, keyPEM: keyPEM) }
        let authorities: [Certificate] = Certificate.readable(inBundle: serverCAsPEM)
        guard serverCAsPEM.isEmpty || !authorities.isEmpty else {
            throw .unusableIdentity("server CA: no usable PEM certificate")
        }
        // OpenSSL uses its store only to complete the client's own chain.
        for authority in authorities { unsafe authority.add(to: SSL_CTX_get_cert_store(context.raw)) }
        guard verifiesServer else { return context }
        context.serverAuthorities = serverCAsPEM.isEmpty ? system().pool : CertificatePool(authorities)
        unsafe SSL_CTX_set_verify(context.raw, SSL_VERIFY_PEER, nil)
        unsafe SSL_CTX_set_cert_verify_callback(
            context.raw, { store, _ in unsafe TLSSession.acceptsServer(in: store) ? 1 : 0 }, nil)
        return context
    }

    /// For a client that uses HTTP/2 only. The parameters are those of ``client(serverCAsPEM:chainPEM:keyPEM:)``.
    static func http2Client(serverCAsPEM: [UInt8], chainPEM: [UInt8], keyPEM: [UInt8], verifiesServer: Bool = true)
        throws(TLSError) -> TLSContext
    {
        let context = try client(
            serverCAsPEM: serverCAsPEM, chainPEM: chainPEM, keyPEM: keyPEM, verifiesServer: verifiesServer)
        try context.setALPN("h2")
        return context
    }

    /// For a member that connects to another. Trusts only servers of the given CA.
    package static func client(ofMembersOf configuration: TLSConfiguration) throws(TLSError)
        -> TLSContext
    {
        let context = try client(
            serverCAsPEM: configuration.clientCAsPEM,
            chainPEM: configuration.certificateChainPEM,
            keyPEM: configuration.privateKeyPEM)
        try context.setALPN("martlet-peer/1")
        unsafe martlet_ssl_ctx_min_tls13(context.raw)
        return context
    }

    /// For a client that does not have the CA yet. Accepts every server, so the caller must authenticate the
    /// peer of this connection by other means (``TLSSession/peerFingerprint``).
    package static func clientWithoutAuthorities() throws(TLSError) -> TLSContext {
        let context = try TLSContext(isServer: false)
        unsafe SSL_CTX_set_verify(context.raw, SSL_VERIFY_NONE, nil)
        try context.setALPN("martlet-join/1")
        unsafe martlet_ssl_ctx_min_tls13(context.raw)
        return context
    }

    /// Names CAs in the request for a client's certificate, and returns them.
    private func announce(_ pem: [UInt8], called name: String) throws(TLSError) -> [Certificate] {
        let authorities = try [Certificate](pem: pem, called: name)
        for authority in authorities {
            let isAdded: Bool = unsafe authority.withRaw { unsafe SSL_CTX_add_client_CA(raw, $0) == 1 }
            guard isAdded else { throw .unusableIdentity("\(name): \(popOpenSSLError())") }
        }
        return authorities
    }

    private func setALPN(_ name: String) throws(TLSError) {
        ERR_clear_error()
        let list = [UInt8(name.utf8.count)] + name.utf8
        // This function returns zero on success.
        guard unsafe SSL_CTX_set_alpn_protos(raw, list, UInt32(list.count)) == 0 else {
            throw .unusableIdentity("ALPN: \(popOpenSSLError())")
        }
    }

    private func useIdentity(chainPEM: [UInt8], keyPEM: [UInt8]) throws(TLSError) {
        let chain = try [Certificate](pem: chainPEM, called: "certificate", isChain: true)
        for (index, certificate) in chain.enumerated() {
            let isAccepted: Bool = unsafe certificate.withRaw { own in
                unsafe index == 0 ? SSL_CTX_use_certificate(raw, own) == 1 : martlet_ssl_ctx_add_chain(raw, own) == 1
            }
            guard isAccepted else { throw .unusableIdentity("certificate: \(popOpenSSLError())") }
        }
        let key: OpaquePointer
        do throws(PKIError) { unsafe key = try PEMText.firstPrivateKey(in: keyPEM) } catch {
            throw .unusableIdentity("private key: \(error)")
        }
        defer { unsafe EVP_PKEY_free(key) }
        guard unsafe SSL_CTX_use_PrivateKey(raw, key) == 1 else {
            throw .unusableIdentity(
                "private key does not belong to the certificate: "
                    + popOpenSSLError())
        }
    }
}
