import ArgumentParser
import ControlPlane
import Etcd
import PKI
import Posix
import Registry
import Store
import StoreCore
import Transport
import Wire

extension StoreCommand {
    /// `martlet store export`: writes all objects into an etcd, for kube-apiserver.
    struct Export: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "Write all objects into an etcd, for kube-apiserver.",
            discussion: """
                The etcd must not have a cluster's objects yet:

                    martlet store export martlet-data --etcd http://127.0.0.1:2379

                Clients have seen higher resourceVersions than the etcd has, and list again.
                """)
        @Argument(help: "Snapshot file, or data directory of a stopped member.") var path: String
        @Option(help: "Comma-separated URLs of the etcd.") var etcd: String
        @OptionGroup var flags: EtcdFlags
        @Option(
            help: "File with the EncryptionConfiguration of the store. The objects in etcd are encrypted with it, too.")
        var encryptionProviderConfig: String?

        private static let definitions = "/registry/default/apiextensions.k8s.io/customresourcedefinitions/"
        private static let eventSeconds = 3600
        /// etcd accepts 128 operations and 1.5 MiB in a transaction, unless it is told otherwise.
        private static let operationsMax = 100
        private static let bytesMax = 1024 * 1024

        func run() async throws {
            let encryption = try await EncryptionFile(path: encryptionProviderConfig)?.startedEncryption()
            let objects = EtcdObjects(prefix: flags.etcdPrefix, encryption: encryption)
            let client = EtcdClient(
                try flags.configuration(etcd, flag: "--etcd"), loops: HTTPClientLoops(threadCount: 1))
            let there = try await client.page(of: .prefix(objects.keys.prefix), limit: 1)
            guard there.entries.isEmpty else {
                throw SettingError(
                    "--etcd", "names an etcd that has objects below \(flags.etcdPrefix): set another --etcd-prefix")
            }
            let contents = try OfflineLog.open(path).contents()
            var entries: [EtcdObjects.Entry] = []
            var unwritten: [String] = []
            var unencrypted: EncryptionFailure?
            // The definitions tell the kinds of custom objects.
            for range in [KeyRange.prefix(Array(Self.definitions.utf8)), .all] {
                (entries, unwritten) = ([], [])
                try contents.forEachEntry(in: range) { key, value, _ in
                    let value = encryption?.decrypted(value, of: key) ?? [UInt8](value)
                    let stored = EtcdObjects.Entry(key: [UInt8](key), value: value)
                    do throws(EtcdObjects.Failure) {
                        if let entry = try objects.entry(stored) {
                            entries.append(entry)
                        } else if stored.key.starts(with: "/registry/".utf8) {
                            unwritten.append(key.text)
                        }
                    } catch {
                        if case .notEncrypted(let failure) = error { unencrypted = failure }
                        unwritten.append("\(key.text) (\(error))")
                    }
                }
            }
            if let unencrypted { throw unencrypted }
            for name in unwritten { LogOutput.writeLine("\(name) is left out: kube-apiserver has no such kind") }
            try await write(entries, events: objects.keys.prefix + Array("events/".utf8), client)
            print("\(entries.count) objects are in etcd")
        }

        /// - Parameter events: The prefix of events, which etcd removes after an hour.
        private func write(_ entries: [EtcdObjects.Entry], events: [UInt8], _ client: EtcdClient) async throws {
            let lease = try await client.grantLease(seconds: Self.eventSeconds)
            var (transaction, bytes) = (EtcdTransaction(), 0)
            for entry in entries {
                let size = entry.key.count + entry.value.count
                if transaction.operations.count == Self.operationsMax || bytes + size > Self.bytesMax, bytes > 0 {
                    _ = try await client.execute(transaction)
                    (transaction, bytes) = (EtcdTransaction(), 0)
                }
                transaction.operations.append(
                    .put(key: entry.key, value: entry.value, lease: entry.key.starts(with: events) ? lease : 0))
                bytes += size
            }
            if bytes > 0 { _ = try await client.execute(transaction) }
        }
    }
}
