import PKI
import Registry

/// What a member signs and encrypts with, and what it accepts. Has no secrets.
///
/// Members need not have equal keys, as during a rotation: each must accept what the others produce.
struct SharedKeys: Codable, Equatable, Sendable {
    /// The IDs of the keys that verify service account tokens. The first one signs.
    var tokenKeys: [String]
    /// New tokens have the first one.
    var issuers: [String]
    var audiences: [String]
    var encryption: EncryptionFingerprints = EncryptionFingerprints()

    /// Returns what fails between this member and another one, with the remedy; nil if they work together.
    func conflict(with other: SharedKeys, names: (own: String, other: String)) -> String? {
        rejection(of: other, reader: names.own, writer: names.other)
            ?? other.rejection(of: self, reader: names.other, writer: names.own)
    }

    private func rejection(of other: SharedKeys, reader: String, writer: String) -> String? {
        let tokens = "\(reader) rejects the service account tokens of \(writer)"
        if let key = other.tokenKeys.first, !tokenKeys.contains(key) {
            return "\(tokens): give both the same pki/sa.key or --service-account-signing-key-file, or add the other's "
                + "key with --service-account-key-file"
        }
        if let issuer = other.issuers.first, !issuers.contains(issuer) {
            return "\(tokens), whose issuer is \(issuer): give both the same --service-account-issuer"
        }
        if Set(audiences).isDisjoint(with: other.audiences) {
            return "\(tokens), which have other audiences: give both the same --api-audiences"
        }
        return encryption.missingKey(of: other.encryption).map {
            "\(reader) cannot read the \($0.resource) that \(writer) writes with \($0.key): give both the same "
                + "--encryption-provider-config"
        }
    }
}

extension SharedKeys {
    init(_ settings: Settings, _ keys: TokenKeys) throws {
        self.init(
            tokenKeys: try keys.accepted(settings).map { try $0.keyID() }, issuers: settings.serviceAccountIssuers,
            audiences: settings.audiences,
            encryption: settings.encryption?.encryption.fingerprints ?? EncryptionFingerprints())
    }
}
