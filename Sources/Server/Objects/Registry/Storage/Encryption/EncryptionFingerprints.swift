/// Identifies the keys of an EncryptionConfiguration without revealing them, so that members can compare theirs.
package struct EncryptionFingerprints: Codable, Hashable, Sendable {
    /// By resource pattern, in the order of the file. The first key encrypts.
    private var keys: [String: [String]] = [:]

    private static let identity: String = "identity"

    /// For a server without a configuration.
    package init() {}

    package init(_ configuration: EncryptionConfiguration) {
        for (pattern, ciphers) in configuration.ciphers {
            keys["\(pattern)"] = ciphers.map { $0?.fingerprint ?? Self.identity }
        }
    }

    /// Whether any resource is written encrypted.
    package var encrypts: Bool { keys.values.contains { $0.first != Self.identity } }

    /// `secrets=aesgcm:key1:5d41402a,identity`.
    package var summary: String {
        keys.map { "\($0.key)=\($0.value.joined(separator: ","))" }.sorted().joined(separator: " ")
    }

    /// Returns a resource that `writer` stores with a key that this configuration lacks.
    package func missingKey(of writer: EncryptionFingerprints) -> (resource: String, key: String)? {
        for resource in Set(keys.keys).union(writer.keys.keys).sorted() {
            if let key = writer.keys(of: resource).first, !keys(of: resource).contains(key) { return (resource, key) }
        }
        return nil
    }

    private func keys(of resource: String) -> [String] {
        let pattern = EncryptionConfiguration.Pattern(resource)
        return keys[resource] ?? keys["\(pattern.ofWholeGroup)"] ?? keys["*.*"] ?? [Self.identity]
    }
}
