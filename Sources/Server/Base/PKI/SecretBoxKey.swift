internal import CSodium

/// A key of NaCl's secretbox, which encrypts with XSalsa20 and authenticates with Poly1305.
public struct SecretBoxKey: Sendable, Hashable {
    public static let byteCount = 32

    private static let nonceBytes = 24
    private static let tagBytes = 16
    private static let isLibraryReady: Bool = sodium_init() >= 0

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
        precondition(Self.isLibraryReady && nonce.count == Self.nonceBytes, "libsodium cannot be used")
        var box = [UInt8](repeating: 0, count: Self.tagBytes + plain.count)
        let status = unsafe crypto_secretbox_easy(&box, plain, UInt64(plain.count), nonce, bytes)
        precondition(status == 0, "every array is short enough to be encrypted")
        return nonce + box
    }

    /// Decrypts the result of ``sealed(_:)``; nil if key or bytes are others.
    public func opened(_ sealed: [UInt8]) -> [UInt8]? {
        precondition(Self.isLibraryReady, "libsodium cannot be used")
        guard sealed.count >= Self.nonceBytes + Self.tagBytes else { return nil }
        let box = Array(sealed[Self.nonceBytes...])
        var plain = [UInt8](repeating: 0, count: box.count - Self.tagBytes)
        // The library reads the nonce from the first bytes.
        guard unsafe crypto_secretbox_open_easy(&plain, box, UInt64(box.count), sealed, bytes) == 0 else { return nil }
        return plain
    }
}
