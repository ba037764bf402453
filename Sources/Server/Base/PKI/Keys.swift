internal import COpenSSL
import Encodings
import Synchronization

/// An `EVP_PKEY *`, freed exactly once. OpenSSL does not modify it after creation.
@safe final class KeyHandle: @unchecked Sendable {
    let raw: OpaquePointer
    let kind: KeyKind
    /// ``PublicKey/keyID()``, once it is computed.
    let id: Mutex<String?> = Mutex(nil)

    /// Takes ownership of `raw`.
    init(owning raw: OpaquePointer) throws(PKIError) {
        guard let kind = unsafe KeyKind(of: raw) else {
            unsafe EVP_PKEY_free(raw)
            throw .unsupported("the key is not RSA of 1024 to 8192 bits, ECDSA on P-256, P-384 or P-521, or Ed25519")
        }
        unsafe self.raw = raw
        self.kind = kind
    }

    deinit { unsafe EVP_PKEY_free(raw) }
}

/// A private key.
public struct PrivateKey: Sendable {
    let handle: KeyHandle

    /// Creates a key on P-256.
    public static func makeP256() throws(PKIError) -> PrivateKey {
        ERR_clear_error()
        guard let raw = unsafe martlet_generate_p256() else { throw .failed(popOpenSSLError()) }
        return unsafe PrivateKey(handle: try KeyHandle(owning: raw))
    }

    /// Creates an RSA key. Takes a large part of a second.
    public static func makeRSA(bitCount: Int = 2_048) throws(PKIError) -> PrivateKey {
        ERR_clear_error()
        guard let raw = unsafe martlet_generate_rsa(bitCount) else {
            throw .failed(popOpenSSLError())
        }
        return unsafe PrivateKey(handle: try KeyHandle(owning: raw))
    }

    private init(handle: KeyHandle) {
        self.handle = handle
    }

    /// Parses the first private key of a PEM text: PKCS#8, or the older formats for EC and RSA.
    public init(pem: [UInt8]) throws(PKIError) {
        let raw: OpaquePointer = try unsafe PEMText.firstPrivateKey(in: pem)
        unsafe handle = try KeyHandle(owning: raw)
        // OpenSSL's TLS rejects a certificate with a shorter one.
        guard unsafe kind != .rsa || EVP_PKEY_get_bits(raw) >= 2_048 else {
            throw .unsupported("an RSA key needs at least 2048 bits")
        }
    }

    public var kind: KeyKind { handle.kind }

    /// Returns the unencrypted key in PEM. Write it to files with mode 0600 only.
    ///
    /// The form is SEC 1 or PKCS#1, whose label names the algorithm: fabric8's Java client takes PKCS#8 for RSA.
    /// Ed25519 has only PKCS#8.
    public func pem() throws(PKIError) -> [UInt8] {
        try unsafe bytesWritten("private key") { bio in
            unsafe kind == .ed25519
                ? PEM_write_bio_PrivateKey(bio, handle.raw, nil, nil, 0, nil, nil)
                : PEM_write_bio_PrivateKey_traditional(bio, handle.raw, nil, nil, 0, nil, nil)
        }
    }

    public var publicKey: PublicKey { PublicKey(handle: handle) }

    /// Signs `bytes` with the algorithm of the key's kind. ECDSA signatures are r and s, as in JWT.
    public func signature(of bytes: [UInt8]) throws(PKIError) -> [UInt8] {
        let algorithm: TokenAlgorithm = try publicKey.tokenAlgorithm()
        ERR_clear_error()
        guard let context = unsafe EVP_MD_CTX_new() else { throw .failed(popOpenSSLError()) }
        defer { unsafe EVP_MD_CTX_free(context) }
        var count = 0
        guard unsafe EVP_DigestSignInit(context, nil, algorithm.digest, nil, handle.raw) == 1,
            unsafe EVP_DigestSign(context, nil, &count, bytes, bytes.count) == 1
        else {
            throw .failed("signing: \(popOpenSSLError())")
        }
        var signature = [UInt8](repeating: 0, count: count)
        guard unsafe EVP_DigestSign(context, &signature, &count, bytes, bytes.count) == 1 else {
            throw .failed("signing: \(popOpenSSLError())")
        }
        signature.removeLast(signature.count - count)
        guard case .ecdsa(let curve) = kind else { return signature }
        return try ECDSASignature.plain(fromDER: signature, curve)
    }
}

/// A public key.
public struct PublicKey: Sendable {
    let handle: KeyHandle

    init(handle: KeyHandle) {
        self.handle = handle
    }

    /// Parses every key of a PEM text, as for --service-account-key-file: public keys, and the public keys of
    /// private keys and certificates. Like Kubernetes, it skips keys that cannot verify tokens, and blocks that are
    /// not valid PEM.
    ///
    /// - Throws: ``PKIError/unreadable(_:)`` if there is no key, or one is damaged.
    public static func all(pem: [UInt8]) throws(PKIError) -> [PublicKey] {
        var keys: [PublicKey] = []
        let blocks: [PEMText.Block] = PEMText(pem, isLenient: true).blocks
        guard blocks.count <= PEMText.blocksMax else { throw .unreadable("too many PEM blocks") }
        for block in blocks {
            do throws(PKIError) {
                if let key = try block.publicKey(), key.kind.algorithm != nil { keys.append(key) }
            } catch {
                guard case .unsupported = error else { throw error }
            }
        }
        guard !keys.isEmpty else { throw .unreadable("no PEM key of RSA or ECDSA") }
        return keys
    }

    public var kind: KeyKind { handle.kind }

    /// SubjectPublicKeyInfo in DER.
    public func der() throws(PKIError) -> [UInt8] {
        try unsafe bytesWritten("public key") { unsafe i2d_PUBKEY_bio($0, handle.raw) }
    }

    /// SubjectPublicKeyInfo in PEM.
    public func pem() throws(PKIError) -> [UInt8] {
        try unsafe bytesWritten("public key") { unsafe PEM_write_bio_PUBKEY($0, handle.raw) }
    }

    /// The key's ID in Kubernetes tokens: SHA-256 of the DER form, in URL-safe base64.
    public func keyID() throws(PKIError) -> String {
        if let known = handle.id.withLock({ $0 }) { return known }
        let id: String = Base64.encodeForURL(SHA256.digest(try der()))
        handle.id.withLock { $0 = id }
        return id
    }

    /// - Throws: If the key cannot sign or verify service account tokens.
    public func tokenAlgorithm() throws(PKIError) -> TokenAlgorithm {
        guard let algorithm = kind.algorithm else { throw .unsupported("tokens need a key of RSA or ECDSA") }
        return algorithm
    }

    /// Whether `signature`, in the form that tokens have, is one of `bytes` by the matching private key. False if the
    /// algorithm is not for this kind of key.
    public func verifies(_ signature: [UInt8], of bytes: [UInt8], by algorithm: TokenAlgorithm) -> Bool {
        guard algorithm.keyKind == kind else { return false }
        let encoded: [UInt8]? =
            if case .ecdsa(let curve) = kind { ECDSASignature.der(fromPlain: signature, curve) } else { signature }
        guard let encoded, let context = unsafe EVP_MD_CTX_new() else { return false }
        defer {
            unsafe EVP_MD_CTX_free(context)
            ERR_clear_error()
        }
        var settings: OpaquePointer?
        guard unsafe EVP_DigestVerifyInit(context, &settings, algorithm.digest, nil, handle.raw) == 1,
            unsafe !algorithm.isPSS || EVP_PKEY_CTX_set_rsa_padding(settings, RSA_PKCS1_PSS_PADDING) == 1
        else { return false }
        return unsafe EVP_DigestVerify(context, encoded, encoded.count, bytes, bytes.count) == 1
    }
}
