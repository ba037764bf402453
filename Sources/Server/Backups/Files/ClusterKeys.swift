import PKI
import Store
import StoreCore

/// The SHA-256 fingerprints of the keys that a cluster's clients rely on. A snapshot has these, but not the keys.
package struct ClusterKeys: Codable, Sendable, Equatable {
    /// Of the public key of the CA that signs certificates.
    package let authority: String
    /// Of the public key that verifies new service account tokens.
    package let serviceAccount: String

    static let storeKey: [UInt8] = Array("/cluster-keys".utf8)

    package init(authorityPEM: [UInt8], serviceAccountKey: PrivateKey) throws {
        authority = try Self.fingerprint(Certificate(pem: authorityPEM).publicKey)
        serviceAccount = try Self.fingerprint(serviceAccountKey.publicKey)
    }

    init?(stored: [UInt8]) {
        let words = String(decoding: stored, as: UTF8.self).split(separator: " ")
        guard words.count >= 2 else { return nil }
        authority = String(words[0])
        serviceAccount = String(words[1])
    }

    package static func fingerprint(_ key: PublicKey) throws -> String { SHA256.hexDigest(try key.der()) }

    /// Writes the fingerprints to the store, unless it has them.
    func record(in store: Store) async throws(StoreError) {
        let value = Array("\(authority) \(serviceAccount)".utf8)
        guard try store.get(Self.storeKey)?.value != value else { return }
        _ = try await store.put(Self.storeKey, value)
    }
}
