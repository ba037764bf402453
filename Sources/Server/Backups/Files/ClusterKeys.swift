import PKI
import Posix
import Store
import StoreCore

/// The SHA-256 fingerprints of the keys that a cluster's clients rely on. A snapshot has these, but not the keys.
package struct ClusterKeys: Sendable, Equatable {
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

    private static func fingerprint(_ key: PublicKey) throws -> String { SHA256.hexDigest(try key.der()) }

    /// Writes the fingerprints to the store, unless it has them.
    func record(in store: Store) async throws(StoreError) {
        let value = Array("\(authority) \(serviceAccount)".utf8)
        guard try store.get(Self.storeKey)?.value != value else { return }
        _ = try await store.put(Self.storeKey, value)
    }

    /// Returns a sentence for each file of a `pki` directory that has another key.
    package func differences(from directory: String) -> [String] {
        func difference(_ file: String, _ wanted: String, _ users: String, _ key: ([UInt8]) throws -> PublicKey)
            -> String?
        {
            let path = "\(directory)/\(file)"
            guard Files.exists(path) else { return nil }
            do {
                guard try Self.fingerprint(key(Files.read(path))) != wanted else { return nil }
                return "\(path) differs from the one in use when the snapshot was taken, so \(users) of that time are "
                    + "not valid. Unless it has been rotated since, copy the right file before the first start."
            } catch { return "\(path) cannot be compared with the snapshot: \(error)" }
        }
        return [
            difference("ca.crt", authority, "kubeconfigs and node certificates") { try Certificate(pem: $0).publicKey },
            difference("sa.key", serviceAccount, "service account tokens") { try PrivateKey(pem: $0).publicKey },
        ].compactMap { $0 }
    }
}
