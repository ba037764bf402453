import PKI

/// The keys of an EncryptionConfiguration, by resource.
public struct EncryptionConfiguration: Sendable, Equatable {
    /// A resource of a group, in which `*` stands for any.
    struct Pattern: Sendable, Hashable, CustomStringConvertible {
        static let everything = Pattern("*.*")

        var resource: String
        var group: String

        /// Parses `secrets`, `deployments.apps`, `*.apps`, `*.` for the core group, and `*.*`.
        init(_ text: String) {
            let parts = text.split(separator: ".", maxSplits: 1, omittingEmptySubsequences: false).map(String.init)
            (resource, group) = (parts[0], parts.count == 2 ? parts[1] : "")
        }

        var ofWholeGroup: Pattern {
            var pattern = self
            pattern.resource = "*"
            return pattern
        }

        var description: String {
            group.isEmpty ? (resource == "*" ? "*." : resource) : "\(resource).\(group)"
        }
    }

    /// In order; nil for the provider `identity`, which stores objects as they are. The first one encrypts.
    typealias Ciphers = [ValueCipher?]

    let ciphers: [Pattern: Ciphers]
    /// In the order of the file.
    public let keyServices: [KeyServiceSettings]

    /// Returns what encrypts and decrypts the resources of a pattern, except those with their own entries.
    func ciphers(of pattern: Pattern) -> Ciphers {
        ciphers[pattern] ?? ciphers[pattern.ofWholeGroup] ?? ciphers[.everything] ?? [nil]
    }

    /// Whether there are resources whose objects must be encrypted to be read.
    var refusesPlainObjects: Bool { ciphers.values.contains { !$0.contains(nil) } }

    /// Whether everything that `other` reads can be read with this configuration.
    func readsAll(of other: EncryptionConfiguration) -> Bool {
        ciphers.keys == other.ciphers.keys
            && ciphers.allSatisfy { Set(other.ciphers[$0.key] ?? []).isSubset(of: $0.value) }
    }
}
