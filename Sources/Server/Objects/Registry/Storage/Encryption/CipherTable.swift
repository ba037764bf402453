import Store

/// The ciphers of each resource, resolved when a configuration is loaded.
final class CipherTable: Sendable {
    final class Entry: Sendable {
        /// What follows the cluster in the keys: `core/secrets/`, `apps/`, or nothing.
        fileprivate let prefix: [UInt8]
        /// Nil if objects are stored as they are.
        let writer: ValueCipher?
        /// Those of the current configuration first.
        let readers: [ValueCipher]
        let readsPlainObjects: Bool

        fileprivate init(prefix: String, _ ciphers: EncryptionConfiguration.Ciphers) {
            self.prefix = Array(prefix.utf8)
            writer = ciphers.first ?? nil
            readers = ciphers.compactMap { $0 }
            readsPlainObjects = ciphers.contains(nil)
        }
    }

    private static let root: [UInt8] = Array("/registry/".utf8)
    private static let plain: Entry = Entry(prefix: "", [nil])

    /// The longest prefix first.
    private let entries: [Entry]

    /// - Parameter configurations: The current one, and then those that are only used for reading.
    init(_ configurations: [EncryptionConfiguration]) {
        let patterns: Set<EncryptionConfiguration.Pattern> = Set(configurations.flatMap(\.ciphers.keys))
        // No resource has such names, but keys do.
        let served = patterns.filter { $0.group != "core" && !$0.description.contains("/") }
        entries = served.map { pattern in
            let group: String = pattern.group.isEmpty ? "core" : pattern.group
            let prefix: String = pattern.resource == "*" ? "\(group)/" : "\(group)/\(pattern.resource)/"
            return Entry(
                prefix: pattern == .everything ? "" : prefix, configurations.flatMap { $0.ciphers(of: pattern) })
        }.sorted { $0.prefix.count > $1.prefix.count }
    }

    /// - Parameter key: `/registry/CLUSTER/GROUP/RESOURCE/...`; others are not encrypted.
    func entry(of key: RawSpan) -> Entry {
        guard key.starts(with: Self.root) else { return Self.plain }
        let group: Int = key.offset(afterSlashFrom: Self.root.count)
        for entry in entries where key.extracting(droppingFirst: group).starts(with: entry.prefix) {
            let name: Int = key.offset(afterSlashFrom: key.offset(afterSlashFrom: group))
            return name < key.byteCount ? entry : Self.plain
        }
        return Self.plain
    }
}
