internal import COpenSSL
import Glibc
import NIOCore
import PKI

/// One TLS connection that reads and writes memory. Has no buffer of its own while it is idle.
///
/// Owns its `SSL *`, which owns the BIO; `window` outlives both.
@safe package final class TLSSession {
    /// Minimum free output capacity: for a flight of handshake messages, or the overhead of records.
    private static let outputRoomMin = 4_096
    static let recordBytesMax: Int = 16_384
    /// Upper bound for the header, tag and padding of a record.
    private static let recordOverhead = 96

    private let context: TLSContext
    private let raw: OpaquePointer
    private let window: UnsafeMutablePointer<martlet_window>
    private let serverName: String?
    /// Nil until a client has verified its server.
    private var serverVerdict: Result<Void, ChainProblem>?
    package private(set) var isEstablished = false
    /// The peer announced that it sends no more data.
    package private(set) var isClosedByPeer = false

    /// - Parameter serverName: For clients: the name or IP address that the server's certificate must have.
    package init(_ context: TLSContext, serverName: String? = nil) throws(TLSError) {
        ERR_clear_error()
        guard let method = unsafe windowMethod, let raw = unsafe SSL_new(context.raw) else {
            throw .handshakeFailed(popOpenSSLError())
        }
        guard let bio = unsafe BIO_new(method) else {
            unsafe SSL_free(raw)
            throw .handshakeFailed(popOpenSSLError())
        }
        self.context = context
        self.serverName = serverName
        unsafe self.raw = raw
        unsafe window = .allocate(capacity: 1)
        unsafe window.initialize(to: martlet_window())
        unsafe BIO_set_data(bio, window)
        unsafe SSL_set_bio(raw, bio, bio)
        if context.isServer {
            unsafe SSL_set_accept_state(raw)
        } else {
            unsafe SSL_set_connect_state(raw)
            unsafe SSL_set_ex_data(raw, 0, Unmanaged.passUnretained(self).toOpaque())
            if let serverName { try announce(serverName) }
        }
    }

    deinit {
        unsafe SSL_free(raw)
        unsafe window.deallocate()
    }

    /// Sends the name in the handshake (SNI), unless it is an IP address.
    private func announce(_ serverName: String) throws(TLSError) {
        if let address = unsafe a2i_IPADDRESS(serverName) { return unsafe ASN1_OCTET_STRING_free(address) }
        ERR_clear_error()
        guard unsafe martlet_ssl_server_name(raw, serverName) == 1 else {
            throw .handshakeFailed("server name \(serverName): \(popOpenSSLError())")
        }
    }

    /// Verifies a server during the handshake, before the client has sent its own certificate.
    ///
    /// - Parameter store: The `X509_STORE_CTX *` with the server's certificates.
    static func acceptsServer(in store: OpaquePointer?) -> Bool {
        unsafe X509_STORE_CTX_set_error(store, X509_V_ERR_CERT_REJECTED)
        guard let ssl = unsafe X509_STORE_CTX_get_ex_data(store, SSL_get_ex_data_X509_STORE_CTX_idx()),
            let owner = unsafe SSL_get_ex_data(OpaquePointer(ssl), 0),
            let certificate = unsafe X509_STORE_CTX_get0_cert(store)
        else { return false }
        let session: TLSSession = unsafe Unmanaged<TLSSession>.fromOpaque(owner).takeUnretainedValue()
        guard let pool = session.context.serverAuthorities else { return false }
        do throws(ChainProblem) {
            _ = try unsafe pool.verify(
                peer: certificate, others: X509_STORE_CTX_get0_untrusted(store), for: .server(name: session.serverName),
                nowSeconds: Int64(time(nil)))
        } catch {
            session.serverVerdict = .failure(error)
            return false
        }
        session.serverVerdict = .success(())
        unsafe X509_STORE_CTX_set_error(store, X509_V_OK)
        return true
    }

    /// Keeps 34 KB while the connection is idle, instead of allocating a buffer for each record.
    package func keepBuffers() { unsafe martlet_ssl_keep_buffers(raw) }

    /// The protocol negotiated by ALPN.
    package var negotiatedProtocol: String? {
        var name: UnsafePointer<UInt8>?
        var count: UInt32 = 0
        unsafe SSL_get0_alpn_selected(raw, &name, &count)
        guard let name = unsafe name else { return nil }
        return unsafe String(
            decoding: UnsafeBufferPointer(start: name, count: Int(count)),
            as: UTF8.self)
    }

    /// Continues the handshake with `ciphertext`, then decrypts the rest.
    ///
    /// - Parameters:
    ///   - ciphertext: From the peer; all of it is consumed.
    ///   - output: Records to send are appended here.
    ///   - scratch: Holds a record's plaintext.
    ///   - deliver: Called for every piece of plaintext; `isEstablished` is true by then.
    package func receive(
        _ ciphertext: UnsafeRawBufferPointer, output: inout ByteBuffer,
        scratch: inout [UInt8], deliver: (Span<UInt8>) -> Void
    ) throws(TLSError) {
        unsafe window.pointee.input = ciphertext.baseAddress?.assumingMemoryBound(to: UInt8.self)
        unsafe window.pointee.input_count = ciphertext.count
        defer {
            unsafe window.pointee.input = nil
            unsafe window.pointee.input_count = 0
        }
        if !isEstablished {
            try handshake(&output)
            guard isEstablished else { return }
        }
        let room = Int32(scratch.count)
        while true {
            let count = withOutput(&output) { unsafe SSL_read(raw, &scratch, room) }
            if count > 0 {
                deliver(scratch.span.extracting(0..<Int(count)))
                continue
            }
            switch unsafe SSL_get_error(raw, count) {
            case SSL_ERROR_WANT_READ: return
            case SSL_ERROR_WANT_WRITE: continue
            case SSL_ERROR_ZERO_RETURN:
                isClosedByPeer = true
                return
            default: throw .connectionFailed(popOpenSSLError())
            }
        }
    }

    /// Starts or continues a client's handshake.
    package func handshake(_ output: inout ByteBuffer) throws(TLSError) {
        while true {
            let result = withOutput(&output) { unsafe SSL_do_handshake(raw) }
            if result == 1 {
                isEstablished = true
                return
            }
            switch unsafe SSL_get_error(raw, result) {
            case SSL_ERROR_WANT_READ: return
            case SSL_ERROR_WANT_WRITE: continue
            default: throw handshakeError()
            }
        }
    }

    private func handshakeError() -> TLSError {
        let reason = popOpenSSLError()
        if case .failure(let problem)? = serverVerdict { return .untrustedServer(problem) }
        return .handshakeFailed(reason)
    }

    /// Encrypts `plaintext` and appends the records to `output`.
    package func send(_ plaintext: [UInt8], output: inout ByteBuffer) throws(TLSError) {
        let records = plaintext.count / Self.recordBytesMax + 1
        output.reserveCapacity(
            minimumWritableBytes:
                plaintext.count + records * Self.recordOverhead + Self.outputRoomMin)
        var sent = 0
        while sent < plaintext.count {
            let count = unsafe plaintext.withUnsafeBytes { bytes in
                withOutput(&output) {
                    unsafe SSL_write(
                        raw, bytes.baseAddress?.advanced(by: sent),
                        Int32(min(bytes.count - sent, Self.recordBytesMax)))
                }
            }
            if count > 0 {
                sent += Int(count)
            } else if unsafe SSL_get_error(raw, count) != SSL_ERROR_WANT_WRITE {
                throw .connectionFailed(popOpenSSLError())
            }
        }
    }

    /// Appends a close_notify alert: this side sends no more data.
    package func close(_ output: inout ByteBuffer) {
        withOutput(&output) { unsafe SSL_shutdown(raw) }
        ERR_clear_error()
    }

    /// Calls OpenSSL with the free capacity of `output` as its write buffer.
    ///
    /// Clears the thread's error queue first, because `SSL_get_error` reads it and other sessions may have left
    /// errors in it.
    @discardableResult
    private func withOutput(_ output: inout ByteBuffer, _ call: () -> Int32) -> Int32 {
        var result: Int32 = 0
        let roomMin = Self.outputRoomMin
        if ERR_peek_error() != 0 { ERR_clear_error() }
        unsafe output.writeWithUnsafeMutableBytes(minimumWritableBytes: roomMin) { room in
            unsafe window.pointee.output = room.baseAddress?.assumingMemoryBound(to: UInt8.self)
            unsafe window.pointee.output_capacity = room.count
            unsafe window.pointee.output_count = 0
            result = call()
            defer { unsafe window.pointee.output = nil }
            return unsafe window.pointee.output_count
        }
        return result
    }

    // MARK: The peer's certificate

    /// SHA-256 of the peer's certificate (DER), trusted or not. Available once the handshake is complete.
    package var peerFingerprint: [UInt8]? {
        guard let certificate = unsafe SSL_get0_peer_certificate(raw) else { return nil }
        return unsafe fingerprint(of: certificate)
    }

    /// Whether the peer presented a certificate, trusted or not.
    var hasPeerCertificate: Bool { unsafe SSL_get0_peer_certificate(raw) != nil }

    /// The peer's certificate and its current verification result. Valid once the handshake is complete.
    package func peerCertificate() -> ConnectionInfo.PeerCertificate {
        if let verifier = context.clientVerifier {
            return verdict(by: verifier, nowSeconds: Int64(time(nil)))?.certificate ?? .none
        }
        guard let certificate = unsafe SSL_get0_peer_certificate(raw) else { return .none }
        guard case .success? = serverVerdict else { return .unverified(reason: "it was not verified") }
        return unsafe .verified(ClientCertificate(certificate))
    }

    /// The result of verifying a client's certificate with `verifier`; nil if there is no certificate.
    func verdict(by verifier: ClientVerifier, nowSeconds: Int64) -> ClientVerifier.Verdict? {
        guard let certificate = unsafe SSL_get0_peer_certificate(raw) else { return nil }
        return unsafe verifier.verdict(
            on: certificate, chain: SSL_get_peer_cert_chain(raw),
            nowSeconds: nowSeconds)
    }
}

/// Created once for the process, because OpenSSL requires it to outlive every BIO.
nonisolated(unsafe) private let windowMethod = unsafe martlet_window_method()

extension ClientCertificate {
    init(_ certificate: OpaquePointer) {
        let subject = unsafe X509_get_subject_name(certificate)
        self.init(
            commonName: unsafe texts(of: NID_commonName, in: subject).last ?? "",
            organizations: unsafe texts(of: NID_organizationName, in: subject),
            userIDs: unsafe texts(ofObject: "1.3.6.1.4.1.57683.2", in: subject),
            notAfterSeconds: unsafe martlet_asn1_seconds(X509_get0_notAfter(certificate)),
            fingerprint: unsafe Transport.fingerprint(of: certificate))
    }
}

/// SHA-256 of the DER form.
private func fingerprint(of certificate: OpaquePointer) -> [UInt8] {
    var fingerprint = [UInt8](repeating: 0, count: 32)
    unsafe X509_digest(certificate, EVP_sha256(), &fingerprint, nil)
    return fingerprint
}

/// The values of an attribute that OpenSSL has no number for.
private func texts(ofObject identifier: String, in subject: OpaquePointer?) -> [String] {
    let attribute = unsafe OBJ_txt2obj(identifier, 1)
    defer { unsafe ASN1_OBJECT_free(attribute) }
    return unsafe texts(of: attribute, in: subject)
}
