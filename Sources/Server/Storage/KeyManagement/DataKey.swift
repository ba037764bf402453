import PKI

/// A data key as the plugin has encrypted it. Every value that is encrypted with the key has this beside it.
struct DataKeySource: Sendable, Hashable {
    /// How values are encrypted with the key, with Kubernetes' numbers.
    enum Kind: UInt64 {
        /// It is the key of AES-GCM itself. Kubernetes wrote these before v1.29.
        case key = 0
        /// Each value has a key of its own, which is derived from it.
        case seed = 1
    }

    /// Names the plugin's own key, with which this one is encrypted.
    var keyID: String
    var encrypted: [UInt8]
    /// What the plugin wants to have back with it.
    var annotations: [String: [UInt8]] = [:]
    var kind = Kind.seed
}

/// Encrypts values with AES-GCM, as Kubernetes does.
struct DataKey: Sendable, Hashable {
    static let seedBytes = 32
    /// At the beginning of each value that has a key of its own.
    private static let infoBytes = 32

    private enum Form: Hashable {
        case key(AESKey)
        case seed([UInt8])
    }

    private let form: Form

    /// Returns nil for bytes that cannot be such a key.
    init?(_ kind: DataKeySource.Kind, _ bytes: [UInt8]) {
        switch kind {
        case .key:
            guard let key = AESKey(bytes) else { return nil }
            form = .key(key)
        case .seed:
            guard bytes.count >= Self.seedBytes else { return nil }
            form = .seed(bytes)
        }
    }

    func sealed(_ plain: [UInt8], context: [UInt8]) -> [UInt8] {
        switch form {
        case .key(let key): return key.sealed(plain, context: context)
        case .seed(let seed):
            let info = SecureRandom.bytes(count: Self.infoBytes)
            return info + Self.derived(seed, info).sealed(plain, context: context)
        }
    }

    /// Returns nil if key, context or bytes are others.
    func opened(_ sealed: [UInt8], context: [UInt8]) -> [UInt8]? {
        switch form {
        case .key(let key): return key.opened(sealed, context: context)
        case .seed(let seed):
            guard sealed.count > Self.infoBytes else { return nil }
            let key = Self.derived(seed, Array(sealed[..<Self.infoBytes]))
            return key.opened(Array(sealed[Self.infoBytes...]), context: context)
        }
    }

    /// The first block of HKDF-Expand with SHA-256 (RFC 5869).
    private static func derived(_ seed: [UInt8], _ info: [UInt8]) -> AESKey {
        guard let key = AESKey(SHA256.authenticationCode(info + [1], key: seed)) else {
            preconditionFailure("a digest of SHA-256 has the size of a key")
        }
        return key
    }
}
