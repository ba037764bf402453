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
        try Files.makeDirectory(directory, disk: settings.disk)
        signing = try identity?.serviceAccountKey ?? KeyFiles(directory: directory, disk: settings.disk).key("sa.key")
        earlier = nil
    }
}
