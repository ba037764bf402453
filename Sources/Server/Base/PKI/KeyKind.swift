internal import COpenSSL

/// The kinds of keys that Kubernetes' components can use.
public enum KeyKind: Equatable, Sendable {
    /// By the name that JSON Web Keys have for it.
    public enum Curve: String, CaseIterable, Sendable {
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

        fileprivate var nid: Int32 {
            switch self {
            case .p256: NID_X9_62_prime256v1
            case .p384: NID_secp384r1
            case .p521: NID_secp521r1
            }
        }
    }

    case rsa
    case ecdsa(Curve)
    case ed25519

    /// - Parameter key: An `EVP_PKEY *`.
    init?(of key: OpaquePointer) {
        switch unsafe EVP_PKEY_get_base_id(key) {
        case EVP_PKEY_RSA where unsafe (1_024...8_192).contains(EVP_PKEY_get_bits(key)): self = .rsa
        case EVP_PKEY_ED25519: self = .ed25519
        case EVP_PKEY_EC:
            var name = [CChar](repeating: 0, count: 32)
            guard unsafe EVP_PKEY_get_group_name(key, &name, name.count, nil) == 1 else { return nil }
            let nid: Int32 = unsafe OBJ_txt2nid(name)
            guard let curve = Curve.allCases.first(where: { $0.nid == nid }) else { return nil }
            self = .ecdsa(curve)
        default: return nil
        }
    }

    /// What Kubernetes signs tokens and certificates with; nil for Ed25519, which signs only certificates.
    public var algorithm: TokenAlgorithm? {
        switch self {
        case .rsa: .rs256
        case .ecdsa(.p256): .es256
        case .ecdsa(.p384): .es384
        case .ecdsa(.p521): .es512
        case .ed25519: nil
        }
    }
}
