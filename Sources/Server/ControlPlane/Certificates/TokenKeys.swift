import PKI
import Posix

/// The keys of service account tokens.
struct TokenKeys: Sendable {
    let signing: PrivateKey
    /// The key that signed tokens before there was a `--service-account-signing-key-file`. Its tokens stay valid.
    let earlier: PrivateKey?

    /// Without an identity, creates `sa.key` in `directory` only if no key was given.
    ///
    /// - Throws: ``KeyFileError``, ``FileError``.
    init(_ settings: Settings, _ identity: ClusterIdentity?, directory: String) throws {
        if let given = settings.serviceAccountSigningKey {
            signing = given
            earlier = identity?.serviceAccountKey
            return
        }
        try Files.makeDirectory(directory, sync: settings.fileSync)
        signing =
            try identity?.serviceAccountKey ?? KeyFiles(directory: directory, sync: settings.fileSync).tokenKey()
        earlier = nil
    }

    /// Returns the keys that verify tokens, the signing key first.
    func accepted(_ settings: Settings) throws -> [PublicKey] {
        var keys = [signing.publicKey]
        if let earlier { keys.append(earlier.publicKey) }
        if !settings.serviceAccountKeys.isEmpty { keys += try PublicKey.all(pem: settings.serviceAccountKeys) }
        // Installers name the signing key's public half among the further keys.
        var known: Set<[UInt8]> = []
        return try keys.filter { known.insert(try $0.pem()).inserted }
    }
}
