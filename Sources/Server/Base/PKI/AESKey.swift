internal import COpenSSL

/// A key of AES-128, AES-192 or AES-256, and what is encrypted with it.
public struct AESKey: Sendable, Hashable {
    public static let sizes = [16, 24, 32]

    private static let blockBytes = 16
    private static let nonceBytes = 12
    private static let tagBytes = 16

    private let bytes: [UInt8]

    /// Returns nil for another size than ``sizes`` has.
    public init?(_ bytes: [UInt8]) {
        guard Self.sizes.contains(bytes.count) else { return nil }
        self.bytes = bytes
    }

    /// Encrypts with GCM and a random nonce: nonce, ciphertext and tag.
    ///
    /// - Parameter context: Has to be the same when it is decrypted. It is not in the result.
    public func sealed(_ plain: [UInt8], context: [UInt8]) -> [UInt8] {
        let nonce = SecureRandom.bytes(count: Self.nonceBytes)
        var tag = [UInt8](repeating: 0, count: Self.tagBytes)
        guard let encrypted = unsafe run(.encryption, plain.span.bytes, nonce, context: context, tag: &tag) else {
            preconditionFailure("AES-GCM is not there")
        }
        return nonce + encrypted + tag
    }

    /// Decrypts the result of ``sealed(_:context:)``; nil if key, context or bytes are others.
    public func opened(_ sealed: [UInt8], context: [UInt8]) -> [UInt8]? {
        unsafe opened(span: sealed.span.bytes, context: context)
    }

    /// As ``opened(_:context:)``, without a copy of the bytes.
    public func opened(span sealed: RawSpan, context: [UInt8]) -> [UInt8]? {
        guard sealed.byteCount >= Self.nonceBytes + Self.tagBytes else { return nil }
        let nonce = unsafe sealed.withUnsafeBytes { unsafe Array($0.prefix(Self.nonceBytes)) }
        var tag = unsafe sealed.withUnsafeBytes { unsafe Array($0.suffix(Self.tagBytes)) }
        let encrypted = sealed.extracting(Self.nonceBytes..<sealed.byteCount - Self.tagBytes)
        return run(.decryption, encrypted, nonce, context: context, tag: &tag)
    }

    /// Encrypts with CBC, PKCS #7 padding and a random first block, which precedes the ciphertext.
    public func chained(_ plain: [UInt8]) -> [UInt8] {
        let vector = SecureRandom.bytes(count: Self.blockBytes)
        var noTag: [UInt8] = []
        guard let encrypted = unsafe run(.encryption, plain.span.bytes, vector, context: nil, tag: &noTag) else {
            preconditionFailure("AES-CBC is not there")
        }
        return vector + encrypted
    }

    /// Decrypts the result of ``chained(_:)``; nil if the padding is wrong. CBC detects no other change of the bytes.
    public func unchained(_ chained: [UInt8]) -> [UInt8]? {
        guard chained.count >= 2 * Self.blockBytes, chained.count % Self.blockBytes == 0 else { return nil }
        var noTag: [UInt8] = []
        return unsafe run(
            .decryption, chained.span.bytes.extracting(droppingFirst: Self.blockBytes),
            Array(chained.prefix(Self.blockBytes)), context: nil, tag: &noTag)
    }

    private enum Direction: Int32 { case decryption, encryption }

    /// Uses GCM if there is a context, else CBC. Returns nil if the tag or the padding is wrong.
    private func run(
        _ direction: Direction, _ input: RawSpan, _ vector: [UInt8], context: [UInt8]?, tag: inout [UInt8]
    ) -> [UInt8]? {
        guard let state = unsafe EVP_CIPHER_CTX_new() else { preconditionFailure("there is no memory for AES") }
        defer {
            unsafe EVP_CIPHER_CTX_free(state)
            ERR_clear_error()
        }
        let cipher = unsafe context == nil ? chainingCipher : countingCipher
        guard unsafe EVP_CipherInit_ex(state, cipher, nil, bytes, vector, direction.rawValue) == 1 else { return nil }
        var count: Int32 = 0
        if let context {
            if direction == .decryption {
                let isSet = unsafe EVP_CIPHER_CTX_ctrl(state, EVP_CTRL_AEAD_SET_TAG, Int32(tag.count), &tag)
                guard isSet == 1 else { return nil }
            }
            guard unsafe EVP_CipherUpdate(state, nil, &count, context, Int32(context.count)) == 1 else { return nil }
        }
        var status: Int32 = 1
        var output = unsafe input.withUnsafeBytes { input in
            unsafe [UInt8](unsafeUninitializedCapacity: input.count + Self.blockBytes) { output, written in
                guard input.count > 0 else { return }
                status = unsafe EVP_CipherUpdate(
                    state, output.baseAddress, &count, input.baseAddress, Int32(input.count))
                if status == 1 { written = Int(count) }
            }
        }
        guard status == 1 else { return nil }
        var last = [UInt8](repeating: 0, count: Self.blockBytes)
        var lastCount: Int32 = 0
        guard unsafe EVP_CipherFinal_ex(state, &last, &lastCount) == 1 else { return nil }
        if context != nil, direction == .encryption {
            let isRead = unsafe EVP_CIPHER_CTX_ctrl(state, EVP_CTRL_AEAD_GET_TAG, Int32(tag.count), &tag)
            guard isRead == 1 else { return nil }
        }
        output += last.prefix(Int(lastCount))
        return output
    }

    private var countingCipher: OpaquePointer? {
        switch bytes.count {
        case 16: unsafe EVP_aes_128_gcm()
        case 24: unsafe EVP_aes_192_gcm()
        default: unsafe EVP_aes_256_gcm()
        }
    }

    private var chainingCipher: OpaquePointer? {
        switch bytes.count {
        case 16: unsafe EVP_aes_128_cbc()
        case 24: unsafe EVP_aes_192_cbc()
        default: unsafe EVP_aes_256_cbc()
        }
    }
}
