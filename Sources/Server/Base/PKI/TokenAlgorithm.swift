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

    var keyKind: KeyKind {
        switch self {
        case .es256: .ecdsa(.p256)
        case .es384: .ecdsa(.p384)
        case .es512: .ecdsa(.p521)
        case .rs256, .rs384, .rs512, .ps256, .ps384, .ps512: .rsa
        }
    }

    var isPSS: Bool { [.ps256, .ps384, .ps512].contains(self) }

    /// An `EVP_MD *`.
    var digest: OpaquePointer? {
        switch self {
        case .rs256, .es256, .ps256: unsafe EVP_sha256()
        case .rs384, .es384, .ps384: unsafe EVP_sha384()
        case .rs512, .es512, .ps512: unsafe EVP_sha512()
        }
    }
}
