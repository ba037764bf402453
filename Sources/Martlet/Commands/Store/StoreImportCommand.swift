import ArgumentParser
import Backups
import CommandSupport
import ControlPlane
import Etcd
import Posix
import Registry
import Store
import Transport

extension StoreCommand {
    /// `martlet store import`: creates a store with the objects of a cluster that has an etcd.
    struct Import: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "Create a store with the objects of a cluster that runs on etcd.",
            discussion: """
                From a running etcd, after the API servers are stopped:

                    martlet store import --etcd https://10.0.0.1:2379 --etcd-cafile ca.crt \\
                        --etcd-certfile client.crt --etcd-keyfile client.key

                From a snapshot (etcdctl snapshot save), or the file member/snap/db of a stopped etcd:

                    martlet store import --etcd-snapshot backup.db

                Then copy the cluster's CA to pki/ of the data directory, and start martlet serve with the \
                cluster's service account key. Objects keep their resourceVersions. New revisions \
                are much higher, since clients may have seen later ones, so watchers must relist. \
                Objects of kinds that Martlet does not know are reported, and kept for martlet store \
                export. If an object cannot be decrypted or decoded, no store is created.
                """)
        @Option(help: "Comma-separated etcd URLs.") var etcd: String?
        @Option(help: "etcd snapshot file.") var etcdSnapshot: String?
        @OptionGroup var flags: EtcdFlags
        @Option(help: "File with the cluster's EncryptionConfiguration. The new store is encrypted with it, too.")
        var encryptionProviderConfig: String?
        @Option(help: "Data directory of the new store, which is in its subdirectory log/.")
        var dataDir = "martlet-data"
        @OptionGroup var bump: RevisionBump

        func run() async throws {
            _ = try bump.count()
            defer { DataOwner.adopt(dataDir) }
            let encryption = try await EncryptionFile(path: encryptionProviderConfig)?.startedEncryption()
            let objects = EtcdObjects(prefix: flags.etcdPrefix, encryption: encryption)
            let made: Restoration.Made
            switch (etcd, etcdSnapshot) {
            case (let servers?, nil): made = try await importAll(of: servers, objects, encryption)
            case (nil, let path?): made = try importSnapshot(path, objects, encryption)
            default: throw SettingError("--etcd", "or --etcd-snapshot says where the objects are: set one of them")
            }
            print("\(dataDir)/log: \(made.keys) keys, revision \(made.revision)")
            try ServedRecord.acceptNewStore(in: dataDir, isEncrypted: encryption?.fingerprints.encrypts ?? false)
            let keys = encryptionProviderConfig.map { " --encryption-provider-config \($0)" } ?? ""
            print("Start it with: martlet serve --data-dir \(dataDir)\(keys)")
            StoreCommand.remindOfKeys(in: dataDir)
        }

        private func importSnapshot(
            _ path: String, _ objects: EtcdObjects, _ encryption: EncryptionAtRest?
        ) throws -> Restoration.Made {
            let snapshot: EtcdSnapshot
            do throws(SnapshotError) { snapshot = try EtcdSnapshot(contentsOf: path) } catch {
                throw SettingError("--etcd-snapshot", "\(path) cannot be used: \(error)")
            }
            var imported = try begin(at: snapshot.revision, liveBytes: snapshot.byteCount, objects, encryption)
            try snapshot.forEachEntry { try imported.add($0) }
            return try imported.finish()
        }

        private func importAll(
            of servers: String, _ objects: EtcdObjects, _ encryption: EncryptionAtRest?
        ) async throws -> Restoration.Made {
            let client = EtcdClient(
                try flags.configuration(servers, flag: "--etcd"), loops: HTTPClientLoops(threadCount: 1))
            let range = EtcdRange.prefix(objects.keys.prefix)
            var page = try await client.page(of: range, limit: Self.pageEntries)
            let revision = page.revision
            var imported = try begin(at: revision, liveBytes: Self.liveBytesGuess, objects, encryption)
            while true {
                for entry in page.entries { try imported.add(entry) }
                guard page.hasMore, let last = page.entries.last else { return try imported.finish() }
                page = try await client.page(of: range.after(last.key), at: revision, limit: Self.pageEntries)
            }
        }

        private static let pageEntries = 500
        /// How much there is, is not known. Files for as much are neither many nor large.
        private static let liveBytesGuess = 64 * 1024 * 1024

        private func begin(
            at revision: Int64, liveBytes: Int, _ objects: EtcdObjects, _ encryption: EncryptionAtRest?
        ) throws -> ImportedObjects {
            do throws(FileError) { try Files.makeDirectory(dataDir) } catch {
                throw SettingError("--data-dir", "\(error)")
            }
            let bumpRevision = try bump.count() ?? Restoration.revisionsSkipped(after: Revision(revision))
            guard revision >= 0, bumpRevision <= Int64.max / 2 - revision else {
                throw SettingError("--bump-revision", "is too large for etcd's revision \(revision)")
            }
            return try ImportedObjects(
                in: dataDir + "/log", revision: Revision(revision + bumpRevision), liveBytes: liveBytes, objects,
                encryption)
        }
    }
}

/// A store in the making, of entries of an etcd.
struct ImportedObjects {
    private var store: ImportedStore
    private let objects: EtcdObjects
    private let encryption: EncryptionAtRest?
    private var unreadable = UntransferredObjects()
    private var objectCount = 0

    init(
        in directory: String, revision: Revision, liveBytes: Int, _ objects: EtcdObjects,
        _ encryption: EncryptionAtRest?
    ) throws {
        store = try ImportedStore(in: directory, revision: revision, liveBytes: liveBytes)
        (self.objects, self.encryption) = (objects, encryption)
    }

    // If these two are inlined into an asynchronous function, the optimizer of Swift 6.3 crashes.
    @inline(never)
    mutating func add(_ entry: EtcdEntry) throws {
        guard let translation = objects.stored(.init(key: entry.key, value: entry.value)) else { return }
        var stored = translation.entry
        switch translation.problem {
        case nil: objectCount += 1
        case .encrypted: return unreadable.add(entry.key, .encrypted)
        case .undecodable(let reason): return unreadable.add(entry.key, .undecodable(reason))
        case let problem?:
            // What ends with the program that wrote it is of no use to another one, and neither are Martlet's empty marks.
            guard entry.lease == 0, !entry.value.isEmpty else { return }
            let name = String(decoding: entry.key, as: UTF8.self)
            // The bitmap of node ports is no object.
            if !name.hasSuffix("/ranges/servicenodeports") {
                LogOutput.writeLine("\(name) is kept, and not served: \(problem)")
            }
            stored.key = objects.keys.storeKey(ofOther: entry.key) ?? stored.key
        }
        try store.add(
            ReceivedChange(
                key: stored.key, value: try encryption?.encrypted(stored.value, of: stored.key) ?? stored.value,
                createRevision: Revision(entry.createRevision), modRevision: Revision(entry.modRevision),
                version: entry.version))
    }

    @inline(never)
    mutating func finish() throws -> Restoration.Made {
        try unreadable.check(outcome: "no store is created", removal: "delete them from etcd with etcdctl del KEY")
        guard objectCount > 0 else {
            let prefix = String(decoding: objects.keys.prefix, as: UTF8.self)
            throw SettingError("--etcd-prefix", "etcd has no objects below \(prefix): set the prefix of the cluster")
        }
        return try store.finish()
    }
}
