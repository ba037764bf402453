internal import COpenSSL

/// The key in a certificate, and the roles in which Go can use it.
enum SubjectKey {
    case rsa(bits: Int32)
    case ecdsa(bits: Int32)
    case ed25519
    /// Go parses the certificate, but verifies nothing with the key.
    case unusable

    private static let unsupported: CertificateDefect = CertificateDefect("has a key of an unsupported kind or size")
    /// The object identifiers of P-224, P-256, P-384 and P-521.
    private static let curves: [ArraySlice<UInt8>] = [
        [0x2b, 0x81, 0x04, 0x00, 0x21], [0x2a, 0x86, 0x48, 0xce, 0x3d, 0x03, 0x01, 0x07],
        [0x2b, 0x81, 0x04, 0x00, 0x22], [0x2b, 0x81, 0x04, 0x00, 0x23],
    ]
    private static let uncompressedPoint: UInt8 = 4

    /// - Parameter info: The certificate's SubjectPublicKeyInfo.
    init(_ info: DERElement, of certificate: Certificate) throws(CertificateDefect) {
        let parts: [DERElement] = try info.children(atLeast: 2)
        let parameters: DERElement? = try parts[0].children().dropFirst().first
        let bytes: ArraySlice<UInt8> = parts[1].contents.dropFirst()
        // Go shifts a key with unused bits, and OpenSSL does not.
        guard parts[1].contents.first == 0 else { throw .encoding }
        guard let key = unsafe X509_get0_pubkey(certificate.handle.raw) else { throw Self.unsupported }
        let bits: Int32 = unsafe EVP_PKEY_get_bits(key)
        switch unsafe EVP_PKEY_get_base_id(key) {
        case EVP_PKEY_RSA:
            let numbers: [ArraySlice<UInt8>] = try DERElement(parsing: bytes).children(atLeast: 2).map(\.contents)
            guard parameters?.tag == DERElement.Tag.null, numbers.allSatisfy(Self.isPositive) else { throw .encoding }
            try DERElement(DERElement.Tag.integer, numbers[1]).checkInteger()
            self = bits >= 1_024 && numbers[1].count <= 4 && numbers[1] != [1] ? .rsa(bits: bits) : .unusable
        case EVP_PKEY_EC:
            guard let parameters, Self.curves.contains(parameters.contents), bytes.first == Self.uncompressedPoint
            else { throw Self.unsupported }
            self = .ecdsa(bits: bits)
        case EVP_PKEY_ED25519: self = .ed25519
        case EVP_PKEY_DSA:
            guard let parameters else { throw .encoding }
            let numbers: [DERElement] = try parameters.children(atLeast: 3) + [DERElement(parsing: bytes)]
            guard numbers.map(\.contents).allSatisfy(Self.isPositive) else { throw .encoding }
            self = .unusable
        case EVP_PKEY_RSA_PSS, EVP_PKEY_ED448: self = .unusable
        default: throw Self.unsupported
        }
    }

    func checkForIssuer() throws(CertificateDefect) {
        if case .unusable = self { throw Self.unsupported }
    }

    func checkSizeInHandshake() throws(CertificateDefect) {
        if case .rsa(let bits) = self, bits > 8_192 { throw Self.unsupported }
    }

    func checkForPeer() throws(CertificateDefect) {
        try checkForIssuer()
        try checkSizeInHandshake()
        if case .ecdsa(let bits) = self, bits < 256 { throw Self.unsupported }
    }

    /// Also requires the shortest encoding.
    private static func isPositive(_ integer: ArraySlice<UInt8>) -> Bool {
        guard let first = integer.first else { return false }
        return first == 0 ? integer.dropFirst().first ?? 0 >= 0x80 : first < 0x80
    }
}
