internal import COpenSSL

/// The key of a foreign issuer of tokens, made from the numbers of its JSON form.
extension PublicKey {
    private static let modulusBits: ClosedRange<Int> = 2_048...8_192
    private static let exponentBytesMax: Int = 4

    /// - Throws: ``PKIError`` for a modulus that has not 2048 to 8192 bits, and for other numbers that make no key.
    public init(modulus: [UInt8], exponent: [UInt8]) throws(PKIError) {
        guard exponent.count <= Self.exponentBytesMax else { throw .unsupported("the exponent is too large") }
        let digits: ArraySlice<UInt8> = modulus.drop { $0 == 0 }
        guard Self.modulusBits.contains(8 * digits.count - (digits.first?.leadingZeroBitCount ?? 0)) else {
            throw .unsupported("the modulus has not 2048 to 8192 bits")
        }
        let key = DER.sequence(DER.unsigned(modulus) + DER.unsigned(exponent))
        try self.init(
            info: DER.keyInfo(algorithm: [0x2A, 0x86, 0x48, 0x86, 0xF7, 0x0D, 0x01, 0x01, 0x01], DER.null, key: key))
    }

    /// - Throws: ``PKIError`` if `x` and `y` are no point of the curve.
    public init(_ curve: KeyKind.Curve, x: [UInt8], y: [UInt8]) throws(PKIError) {
        guard x.count == curve.byteCount, y.count == curve.byteCount else {
            throw .unreadable("a coordinate has not \(curve.byteCount) bytes")
        }
        let isUncompressed: [UInt8] = [4]
        try self.init(
            info: DER.keyInfo(
                algorithm: [0x2A, 0x86, 0x48, 0xCE, 0x3D, 0x02, 0x01], DER.objectID(curve.objectID),
                key: isUncompressed + x + y))
    }

    private init(info: [UInt8]) throws(PKIError) {
        guard let bio = unsafe memoryBIO(info) else { throw .failed(popOpenSSLError()) }
        defer { unsafe BIO_free(bio) }
        guard let key = unsafe d2i_PUBKEY_bio(bio, nil) else { throw .unreadable("no key: \(popOpenSSLError())") }
        unsafe self.init(handle: try KeyHandle(owning: key))
    }
}

extension KeyKind.Curve {
    fileprivate var objectID: [UInt8] {
        switch self {
        case .p256: [0x2A, 0x86, 0x48, 0xCE, 0x3D, 0x03, 0x01, 0x07]
        case .p384: [0x2B, 0x81, 0x04, 0x00, 0x22]
        case .p521: [0x2B, 0x81, 0x04, 0x00, 0x23]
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
