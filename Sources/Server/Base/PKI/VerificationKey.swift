internal import COpenSSL

/// The asymmetric signature algorithms of tokens (RFC 7518, 3.1).
public enum TokenAlgorithm: String, CaseIterable, Sendable {
    case rs256 = "RS256"
    case rs384 = "RS384"
    case rs512 = "RS512"
    case es256 = "ES256"
    case es384 = "ES384"
    case es512 = "ES512"
    case ps256 = "PS256"
    case ps384 = "PS384"
    case ps512 = "PS512"
}

/// A public key of a foreign issuer of tokens, made from the numbers of its JSON form. Owns an `EVP_PKEY *`, which
/// OpenSSL does not modify after creation.
@safe public final class VerificationKey: @unchecked Sendable {
    /// An elliptic curve by the name that JSON Web Keys have for it.
    public enum Curve: String, Sendable {
        case p256 = "P-256"
        case p384 = "P-384"
        case p521 = "P-521"

        /// The length of a coordinate, and of each number of a signature.
        var byteCount: Int {
            switch self {
            case .p256: 32
            case .p384: 48
            case .p521: 66
            }
        }

        fileprivate var objectID: [UInt8] {
            switch self {
            case .p256: [0x2A, 0x86, 0x48, 0xCE, 0x3D, 0x03, 0x01, 0x07]
            case .p384: [0x2B, 0x81, 0x04, 0x00, 0x22]
            case .p521: [0x2B, 0x81, 0x04, 0x00, 0x23]
            }
        }
    }

    private static let modulusBits: ClosedRange<Int32> = 2_048...8_192
    private static let exponentBytesMax = 4

    private let raw: OpaquePointer
    /// Nil for RSA.
    private let curve: Curve?

    /// - Throws: ``PKIError`` for a modulus that has not 2048 to 8192 bits, and for other numbers that make no key.
    public init(modulus: [UInt8], exponent: [UInt8]) throws(PKIError) {
        guard exponent.count <= Self.exponentBytesMax else { throw .unsupported("the exponent is too large") }
        let key = DER.sequence(DER.unsigned(modulus) + DER.unsigned(exponent))
        let raw = try unsafe Self.read(
            DER.keyInfo(algorithm: [0x2A, 0x86, 0x48, 0x86, 0xF7, 0x0D, 0x01, 0x01, 0x01], DER.null, key: key))
        guard unsafe Self.modulusBits.contains(EVP_PKEY_get_bits(raw)) else {
            unsafe EVP_PKEY_free(raw)
            throw .unsupported("the modulus has not 2048 to 8192 bits")
        }
        (unsafe self.raw, curve) = unsafe (raw, nil)
    }

    /// - Throws: ``PKIError`` if `x` and `y` are no point of the curve.
    public init(_ curve: Curve, x: [UInt8], y: [UInt8]) throws(PKIError) {
        guard x.count == curve.byteCount, y.count == curve.byteCount else {
            throw .unreadable("a coordinate has not \(curve.byteCount) bytes")
        }
        let isUncompressed: [UInt8] = [4]
        unsafe raw = try unsafe Self.read(
            DER.keyInfo(
                algorithm: [0x2A, 0x86, 0x48, 0xCE, 0x3D, 0x02, 0x01], DER.objectID(curve.objectID),
                key: isUncompressed + x + y))
        self.curve = curve
    }

    deinit { unsafe EVP_PKEY_free(raw) }

    private static func read(_ info: [UInt8]) throws(PKIError) -> OpaquePointer {
        guard let bio = unsafe memoryBIO(info) else { throw .failed(popOpenSSLError()) }
        defer { unsafe BIO_free(bio) }
        guard let key = unsafe d2i_PUBKEY_bio(bio, nil) else { throw .unreadable("no key: \(popOpenSSLError())") }
        return unsafe key
    }

    /// Whether `signature`, in the form that tokens have, is one of `bytes` by the matching private key. False if the
    /// algorithm is not for this kind of key.
    public func verifies(_ signature: [UInt8], of bytes: [UInt8], by algorithm: TokenAlgorithm) -> Bool {
        guard algorithm.curve == curve else { return false }
        let encoded = curve.map { ECDSASignature.der(fromPlain: signature, numberByteCount: $0.byteCount) } ?? signature
        guard let encoded, let context = unsafe EVP_MD_CTX_new() else { return false }
        defer {
            unsafe EVP_MD_CTX_free(context)
            ERR_clear_error()
        }
        var settings: OpaquePointer?
        guard unsafe EVP_DigestVerifyInit(context, &settings, algorithm.digest, nil, raw) == 1,
            unsafe !algorithm.isPSS || EVP_PKEY_CTX_set_rsa_padding(settings, RSA_PKCS1_PSS_PADDING) == 1
        else { return false }
        return unsafe EVP_DigestVerify(context, encoded, encoded.count, bytes, bytes.count) == 1
    }
}

extension TokenAlgorithm {
    /// The only curve of its keys; nil for RSA.
    fileprivate var curve: VerificationKey.Curve? {
        switch self {
        case .es256: .p256
        case .es384: .p384
        case .es512: .p521
        case .rs256, .rs384, .rs512, .ps256, .ps384, .ps512: nil
        }
    }

    fileprivate var isPSS: Bool { [.ps256, .ps384, .ps512].contains(self) }

    fileprivate var digest: OpaquePointer? {
        switch self {
        case .rs256, .es256, .ps256: unsafe EVP_sha256()
        case .rs384, .es384, .ps384: unsafe EVP_sha384()
        case .rs512, .es512, .ps512: unsafe EVP_sha512()
        }
    }
}

/// Writes the few parts of DER that a SubjectPublicKeyInfo has.
private enum DER {
    static let null: [UInt8] = [0x05, 0x00]

    static func sequence(_ content: [UInt8]) -> [UInt8] { element(0x30, content) }
    static func objectID(_ content: [UInt8]) -> [UInt8] { element(0x06, content) }

    /// A number that is not negative, from its bytes, the largest first.
    static func unsigned(_ bytes: [UInt8]) -> [UInt8] {
        let digits = Array(bytes.drop { $0 == 0 })
        return element(0x02, digits.first.map { $0 < 0x80 } ?? false ? digits : [0] + digits)
    }

    static func keyInfo(algorithm: [UInt8], _ parameters: [UInt8], key: [UInt8]) -> [UInt8] {
        let unusedBits: [UInt8] = [0]
        return sequence(sequence(objectID(algorithm) + parameters) + element(0x03, unusedBits + key))
    }

    private static func element(_ tag: UInt8, _ content: [UInt8]) -> [UInt8] {
        guard content.count >= 0x80 else { return [tag, UInt8(content.count)] + content }
        var (length, rest): ([UInt8], Int) = ([], content.count)
        while rest > 0 {
            length.insert(UInt8(truncatingIfNeeded: rest), at: 0)
            rest >>= 8
        }
        return [tag, 0x80 | UInt8(length.count)] + length + content
    }
}
