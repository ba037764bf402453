import PKI
import Wire

/// One key of a provider, or a service that has keys. Values are as Kubernetes writes them.
struct ValueCipher: Sendable, Hashable {
    enum Provider: String {
        case aesgcm, aescbc, secretbox

        /// The sizes of its keys in bytes.
        var keySizes: [Int] { self == .secretbox ? [SecretBoxKey.byteCount] : AESKey.sizes }
    }

    private enum Key: Hashable {
        case aesgcm(AESKey)
        case aescbc(AESKey)
        case secretbox(SecretBoxKey)
        case service(KeyServiceSettings)
    }

    private let key: Key
    /// What the values of this key begin with.
    let prefix: [UInt8]
    /// Provider, name and a short digest of the key, which may be published.
    let fingerprint: String
    /// Set if decrypting with the wrong key can seem to succeed.
    let unauthenticatedKeyName: String?

    /// Returns nil for a key of another size than the provider has.
    init?(_ provider: Provider, name: String, key bytes: [UInt8]) {
        let key: Key? =
            switch provider {
            case .aesgcm: AESKey(bytes).map(Key.aesgcm)
            case .aescbc: AESKey(bytes).map(Key.aescbc)
            case .secretbox: SecretBoxKey(bytes).map(Key.secretbox)
            }
        guard let key else { return nil }
        self.key = key
        unauthenticatedKeyName = provider == .aescbc ? name : nil
        let digest = SHA256.hexDigest(SHA256.authenticationCode(Array("martlet key fingerprint".utf8), key: bytes))
        fingerprint = "\(provider.rawValue):\(name):\(digest.prefix(8))"
        prefix = EncryptedValue.prefix + Array("\(provider.rawValue):v1:\(name):".utf8)
    }

    init(_ service: KeyServiceSettings) {
        key = .service(service)
        unauthenticatedKeyName = nil
        fingerprint = "kms:\(service.name)"
        prefix = EncryptedValue.prefix + Array("kms:v2:\(service.name):".utf8)
    }

    /// Nil if the key is in the configuration.
    var service: KeyServiceSettings? { if case .service(let settings) = key { settings } else { nil } }

    /// - Parameter path: The key in the store. With aesgcm and a service, the value cannot be decrypted under another one.
    func encrypt(
        _ value: [UInt8], path: [UInt8], _ services: EncryptionAtRest.KeyServices
    ) throws(EncryptionFailure) -> [UInt8] {
        switch key {
        case .aesgcm(let key): prefix + key.sealed(value, context: path)
        case .aescbc(let key): prefix + key.chained(value)
        case .secretbox(let key): prefix + key.sealed(value)
        case .service(let settings): prefix + (try services(settings).encrypt(value, path: path))
        }
    }

    /// Encrypts with the key of another value of this cipher; returns nil if that cannot be had.
    func encrypt(
        _ value: [UInt8], path: [UInt8], like other: [UInt8], _ services: EncryptionAtRest.KeyServices
    ) -> [UInt8]? {
        guard case .service(let settings) = key else {
            do throws(EncryptionFailure) { return try encrypt(value, path: path, services) } catch {
                preconditionFailure("a key that is there can be used: \(error)")
            }
        }
        return services(settings).encrypt(value, path: path, like: encrypted(other)).map { prefix + $0 }
    }

    /// Returns nil if the value is of another key.
    func decrypt(_ stored: RawSpan, path: [UInt8], _ services: EncryptionAtRest.KeyServices) -> [UInt8]? {
        guard stored.extracting(first: prefix.count).array == prefix else { return nil }
        let encrypted = stored.extracting(droppingFirst: prefix.count)
        switch key {
        case .aesgcm(let key): return key.opened(span: encrypted, context: path)
        case .aescbc(let key): return key.unchained(encrypted.array)
        case .secretbox(let key): return key.opened(encrypted.array)
        case .service(let settings): return services(settings).decrypt(encrypted.array, path: path)
        }
    }

    /// Whether this cipher would encrypt the value with another key.
    func isOutdated(_ stored: [UInt8], path: [UInt8], _ services: EncryptionAtRest.KeyServices) -> Bool {
        guard let service, stored.starts(with: prefix) else {
            return stored.withRawSpan { decrypt($0, path: path, services) } == nil
        }
        return services(service).isOutdated(encrypted(stored))
    }

    private func encrypted(_ stored: [UInt8]) -> [UInt8] { Array(stored.dropFirst(prefix.count)) }
}
