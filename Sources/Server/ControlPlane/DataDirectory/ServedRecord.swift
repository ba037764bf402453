import Backups
import FoundationEssentials
import Posix

/// What a data directory has served: the file `served.json`. An empty record, `{}`, permits any start.
///
/// It is not in `log/`, whose loss it must outlive, nor in `pki/`, which operators copy to other directories.
package struct ServedRecord: Codable, Equatable, Sendable {
    enum Backend: String, Codable, Sendable {
        case log, etcd
        /// After an export, or if a directory without a record does not show which it was.
        case either
    }

    /// Nil if the directory has not served.
    var backend: Backend?
    /// The UID of the namespace kube-system, which a restore, a recovery and a migration keep.
    var cluster: String?
    /// The member's name in its cluster; nil for a server without peers.
    var member: String?
    /// Whether `--join` or `--initial-cluster` named other members.
    var namedOthers: Bool?
    /// Whether objects were written encrypted.
    var encrypts: Bool?
    /// The ID of the key that signed service account tokens.
    var signingKey: String?
    /// Whether that key came from `--service-account-signing-key-file`.
    var isSigningKeyGiven: Bool?
    /// The files of `pki/` that clients depend on, and that a start must not generate. See ``neededKeyFiles``.
    var keyFiles: [KeyFile]?
    /// The keys that a restored cluster had, until it has served.
    var restoredKeys: ClusterKeys?

    enum KeyFile: String, Codable, CaseIterable, Sendable {
        case authority = "ca.crt"
        case serviceAccount = "sa.key"
        case frontProxy = "front-proxy-ca.key"

        /// What every cluster has, whichever program has served it.
        static let ofAnyCluster: [KeyFile] = [.authority, .serviceAccount]
    }

    var neededKeyFiles: [KeyFile] { keyFiles ?? (backend == nil ? [] : KeyFile.ofAnyCluster) }

    static func path(in directory: String) -> String { directory + "/served.json" }

    /// Returns nil if there is no file.
    static func read(in directory: String) throws -> ServedRecord? {
        let path = path(in: directory)
        guard Files.exists(path) else { return nil }
        let bytes = try Files.read(path)
        do { return try JSONDecoder().decode(ServedRecord.self, from: Data(bytes)) } catch {
            throw StartRefusal.file(
                "\(path) is damaged: check that the flags are those of the last start, and remove it")
        }
    }

    /// Returns the name under which a directory has served as a member; nil if it has not.
    package static func member(in directory: String) throws -> String? { try read(in: directory)?.member }

    func write(in directory: String, sync: FileSync = .durable) throws {
        let encoder = JSONEncoder()
        encoder.outputFormatting = [.prettyPrinted, .sortedKeys]
        try Files.write(
            Array(try encoder.encode(self)) + [UInt8(ascii: "\n")], to: Self.path(in: directory), sync: sync)
        // The service's user must be able to read what a command wrote as root. The record has no secrets.
        try FileManager.default.setAttributes([.posixPermissions: 0o644], ofItemAtPath: Self.path(in: directory))
    }

    /// Lets a directory serve a store whose cluster has no keys yet.
    package static func acceptNewCluster(in directory: String) throws { try ServedRecord().write(in: directory) }

    /// Lets a directory serve the store that a command has just created in it, but not with generated keys.
    ///
    /// - Parameter isEncrypted: Whether the store has encrypted objects; nil if that has not changed.
    package static func acceptNewStore(in directory: String, isEncrypted: Bool? = nil) throws {
        // A damaged record is replaced.
        let earlier: ServedRecord? = try? read(in: directory)
        var record = ServedRecord()
        if isEncrypted ?? earlier?.encrypts == true { record.encrypts = true }
        record.keyFiles = earlier?.keyFiles ?? KeyFile.ofAnyCluster
        try record.write(in: directory)
    }

    /// Does the same after a restore, which does not reach etcd: a directory that has served etcd must now serve its log.
    package static func acceptRestore(in directory: String, isEncrypted: Bool, keys: ClusterKeys?) throws {
        var record = ServedRecord()
        // A damaged record is replaced.
        if (try? read(in: directory))?.backend == .etcd { record.backend = .log }
        record.encrypts = isEncrypted ? true : nil
        record.keyFiles = KeyFile.allCases
        record.restoredKeys = keys
        try record.write(in: directory)
    }

    /// Lets a directory serve the etcd that its store was exported to. The next start decides between the two.
    package static func acceptExport(of directory: String) throws {
        var record = try read(in: directory) ?? ServedRecord(inferredFrom: DirectoryContents(directory))
        guard record.backend == .log else { return }
        record.backend = .either
        try record.write(in: directory)
    }
}

extension ServedRecord {
    /// For a directory without the file: a new one, or one of a version that kept no record.
    init(inferredFrom contents: DirectoryContents) {
        self.init()
        if contents.hasLog { keyFiles = KeyFile.ofAnyCluster }
        guard contents.hasKubeconfig else { return }
        backend = contents.hasEtcdCopy ? (contents.hasLog ? .either : .etcd) : .log
    }
}

/// The files that show how a data directory was used.
struct DirectoryContents: Sendable {
    var hasLog: Bool
    var hasEtcdCopy: Bool
    /// Every version writes it once it serves, and not before.
    var hasKubeconfig: Bool
}

extension DirectoryContents {
    init(_ directory: String) throws(FileError) {
        let names: [String] = Files.exists(directory + "/log") ? try Files.names(in: directory + "/log") : []
        self.init(
            hasLog: names.contains { $0.hasPrefix("member") || $0.hasSuffix(".log") || $0.contains("salvage") },
            hasEtcdCopy: Files.exists(directory + "/etcd"), hasKubeconfig: Files.exists(directory + "/admin.kubeconfig")
        )
    }
}
