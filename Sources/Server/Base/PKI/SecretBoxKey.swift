internal import COpenSSL

/// A key of NaCl's secretbox, which encrypts with XSalsa20 and authenticates with Poly1305.
public struct SecretBoxKey: Sendable, Hashable {
    public static let byteCount = 32

    private static let nonceBytes = 24
    private static let tagBytes = 16

    private let bytes: [UInt8]

    /// Returns nil for another size than ``byteCount``.
    public init?(_ bytes: [UInt8]) {
        guard bytes.count == Self.byteCount else { return nil }
        self.bytes = bytes
    }

    /// Encrypts with a random nonce: nonce, tag and ciphertext.
    public func sealed(_ plain: [UInt8]) -> [UInt8] {
        sealed(plain, nonce: SecureRandom.bytes(count: Self.nonceBytes))
    }

    func sealed(_ plain: [UInt8], nonce: [UInt8]) -> [UInt8] {
        // The first bytes of the stream are the key of the tag.
        let noBytes = [UInt8](repeating: 0, count: Self.byteCount)
        let stream = Salsa20.xsalsa20(noBytes + plain, key: bytes, nonce: nonce)
        let encrypted = Array(stream[Self.byteCount...])
        return nonce + Self.tag(of: encrypted, key: Array(stream[..<Self.byteCount])) + encrypted
    }

    /// Decrypts the result of ``sealed(_:)``; nil if key or bytes are others.
    public func opened(_ sealed: [UInt8]) -> [UInt8]? {
        guard sealed.count >= Self.nonceBytes + Self.tagBytes else { return nil }
        let nonce = Array(sealed[..<Self.nonceBytes])
        let tag = Array(sealed[Self.nonceBytes..<Self.nonceBytes + Self.tagBytes])
        let encrypted = Array(sealed[(Self.nonceBytes + Self.tagBytes)...])
        let noBytes = [UInt8](repeating: 0, count: Self.byteCount)
        let stream = Salsa20.xsalsa20(noBytes + encrypted, key: bytes, nonce: nonce)
        let expected = Self.tag(of: encrypted, key: Array(stream[..<Self.byteCount]))
        guard unsafe CRYPTO_memcmp(tag, expected, Self.tagBytes) == 0 else { return nil }
        return Array(stream[Self.byteCount...])
    }

    /// Returns the code of Poly1305 for a key that is used once.
    private static func tag(of bytes: [UInt8], key: [UInt8]) -> [UInt8] {
        var tag = [UInt8](repeating: 0, count: tagBytes)
        var count = 0
        let algorithm = unsafe EVP_MAC_fetch(nil, "POLY1305", nil)
        let state = unsafe EVP_MAC_CTX_new(algorithm)
        defer {
            unsafe EVP_MAC_CTX_free(state)
            unsafe EVP_MAC_free(algorithm)
        }
        let isDone =
            unsafe EVP_MAC_init(state, key, key.count, nil) == 1
            && EVP_MAC_update(state, bytes, bytes.count) == 1
            && EVP_MAC_final(state, &tag, &count, tag.count) == 1
        precondition(isDone && count == tagBytes, "Poly1305 is not there")
        return tag
    }
}
