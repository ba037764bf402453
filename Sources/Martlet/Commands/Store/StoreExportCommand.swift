import ArgumentParser
import Backups
import CommandSupport
import ControlPlane
import Etcd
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
            abstract: "Export all objects to etcd, for kube-apiserver.",
            discussion: """
                etcd must not contain a cluster's objects yet:

                    martlet store export martlet-data --etcd http://127.0.0.1:2379

                If an object cannot be decrypted or decoded, or is too large for etcd, nothing is written.

                Running clients miss changes unless etcd's revision is above the store's. The command \
                raises it by up to 200,000. If that is not enough, it prints the commands that do, and exits \
                with status 1.
                """)
        @Argument(help: "Snapshot file, or data directory of a stopped member.") var path: String
        @Option(help: "Comma-separated etcd URLs.") var etcd: String
        @OptionGroup var flags: EtcdFlags
        @Option(
            help: "File with the EncryptionConfiguration of the store. The objects in etcd are encrypted with it, too.")
        var encryptionProviderConfig: String?

        private static let definitions = "/registry/default/apiextensions.k8s.io/customresourcedefinitions/"
        private static let eventSeconds = 3600
        /// etcd accepts 128 operations and 1.5 MiB in a transaction, unless it is told otherwise.
        private static let operationsMax = 100
        private static let bytesMax = 1024 * 1024
        /// Each revision takes one write, and a few dozen bytes of etcd's quota.
        private static let raisedRevisionsMax: Int64 = 200_000
        private static let concurrentWrites = 128

        func run() async throws {
            let encryption = try await EncryptionFile(path: encryptionProviderConfig)?.startedEncryption()
            let objects = EtcdObjects(prefix: flags.etcdPrefix, encryption: encryption)
            let client = EtcdClient(
                try flags.configuration(etcd, flag: "--etcd"), loops: HTTPClientLoops(threadCount: 1))
            let there = try await client.page(of: .prefix(objects.keys.prefix), limit: 2)
            guard there.entries.allSatisfy({ $0.key == objects.keys.markKey }) else {
                throw SettingError(
                    "--etcd", "names an etcd that has objects below \(flags.etcdPrefix): set another --etcd-prefix")
            }
            let contents = try SnapshotFile.open(path).contents()
            let revision = contents.revision.number
            let entries = try Self.entries(of: contents, objects, encryption)
            let transactions: [EtcdTransaction] = try await transactions(of: entries, objects.keys, client)
            let missing = revision - there.revision
            let isRaised = missing <= Self.raisedRevisionsMax
            if isRaised, missing > 0 { try await raiseRevision(by: Int(missing), objects.keys.markKey, client) }
            do { for transaction in transactions { _ = try await client.execute(transaction) } } catch {
                let prefix = String(decoding: objects.keys.prefix, as: UTF8.self)
                throw CommandError(
                    "The export is incomplete (\(error)): run etcdctl del --prefix \(prefix), and export again")
            }
            print("\(entries.count) objects are in etcd")
            do { try ServedRecord.acceptExport(of: path) } catch {
                LogOutput.writeLine(
                    "\(path) does not record the export, so serve etcd with another --data-dir: \(error)")
            }
            guard !isRaised else { return }
            printLines(Self.lastStep(revision: revision))
            throw CommandError("The export is not finished: raise etcd's revision before you start an API server")
        }

        private static func lastStep(revision: Int64) -> String {
            """
            One step is left. Clients have seen resourceVersions up to \(revision), and with etcd's lower revision
            their watches would miss every change. Before you start an API server, run

                etcdctl snapshot save exported.db

            then stop etcd, restore each member with its usual flags and these, and start etcd again:

                etcdutl snapshot restore exported.db --bump-revision \(revision) --mark-compacted

            Otherwise, restart every kubelet, kube-proxy and controller.
            """
        }

        /// Returns etcd's form of all objects.
        private static func entries(
            of contents: borrowing LogContents, _ objects: EtcdObjects, _ encryption: EncryptionAtRest?
        ) throws -> [EtcdObjects.Entry] {
            var entries: [[UInt8]: [UInt8]] = [:]
            var unreadable = UntransferredObjects()
            var unencrypted: EtcdObjects.Failure?
            func add(_ key: RawSpan, _ stored: RawSpan) {
                let value = encryption?.decrypted(stored, of: key) ?? [UInt8](stored)
                let key = [UInt8](key)
                let isObject = key.starts(with: "/registry/".utf8)
                let encrypted = unsafe EncryptedValue(value.span.bytes)
                if isObject, encrypted != nil { return unreadable.add(key, .encrypted) }
                do throws(EtcdObjects.Failure) {
                    if let entry = try objects.entry(EtcdObjects.Entry(key: key, value: value)) {
                        // An object replaces what an import has kept under the same key.
                        if isObject || entries[entry.key] == nil { entries[entry.key] = entry.value }
                    } else if isObject {
                        unreadable.add(key, .undecodable("it has no CustomResourceDefinition: create that again"))
                    }
                } catch {
                    if case .notEncrypted = error {
                        unencrypted = error
                    } else {
                        unreadable.add(key, .undecodable("\(error)"))
                    }
                }
            }
            // The definitions tell the kinds of custom objects.
            let definitions = KeyRange.prefix(Array(Self.definitions.utf8))
            try contents.forEachEntry(in: definitions) { key, value, _ in add(key, value) }
            try contents.forEachEntry(in: .all) { key, value, _ in
                if !definitions.contains(key) { add(key, value) }
            }
            if let unencrypted { throw unencrypted }
            try unreadable.check(outcome: "nothing is exported", removal: "start the store, and repair or delete them")
            return entries.map { EtcdObjects.Entry(key: $0.key, value: $0.value) }
                .sorted { $0.key.lexicographicallyPrecedes($1.key) }
        }

        /// Writes a key that is no object `count` times, and deletes it.
        private func raiseRevision(by count: Int, _ key: [UInt8], _ client: EtcdClient) async throws {
            var transaction = EtcdTransaction()
            transaction.operations = [.put(key: key, value: [])]
            try await withThrowingDiscardingTaskGroup { [transaction] group in
                for first in 0..<Self.concurrentWrites {
                    group.addTask {
                        for _ in stride(from: first, to: count, by: Self.concurrentWrites) {
                            _ = try await client.execute(transaction)
                        }
                    }
                }
            }
            transaction.operations = [.delete(key)]
            _ = try await client.execute(transaction)
        }

        /// Returns transactions within this etcd's limits. Changes no key.
        private func transactions(
            of entries: [EtcdObjects.Entry], _ keys: EtcdKeys, _ client: EtcdClient
        ) async throws -> [EtcdTransaction] {
            let events: [UInt8] = keys.prefix + Array("events/".utf8)
            let lease = try await client.grantLease(seconds: Self.eventSeconds)
            var transactions: [EtcdTransaction] = []
            var tooLarge: [String] = []
            var rest = entries[...]
            var countMax: Int = Self.operationsMax
            while let first = rest.first {
                var bytes = 0
                let fitting = rest.prefix(countMax).prefix { entry in
                    bytes += entry.key.count + entry.value.count
                    return bytes <= Self.bytesMax
                }
                let batch = rest.prefix(max(1, fitting.count))
                var transaction = EtcdTransaction()
                transaction.operations = batch.map {
                    .put(key: $0.key, value: $0.value, lease: $0.key.starts(with: events) ? lease : 0)
                }
                // etcd checks its limits before the comparison, which never holds.
                var trial = transaction
                trial.revisions = [(keys.markKey, Int64.max)]
                do throws(EtcdError) {
                    _ = try await client.execute(trial)
                    transactions.append(transaction)
                } catch {
                    guard error == EtcdError.tooLarge else { throw error }
                    guard batch.count == 1 else {
                        countMax = batch.count / 2
                        continue
                    }
                    tooLarge.append("\(String(decoding: first.key, as: UTF8.self)) has \(first.value.count) bytes")
                }
                rest = rest.dropFirst(batch.count)
                countMax = min(2 * countMax, Self.operationsMax)
            }
            guard !tooLarge.isEmpty else { return transactions }
            let remedy =
                "Nothing is exported, since these objects are too large for etcd: start the store, and shrink or delete "
                + "them, or raise etcd's --max-request-bytes"
            throw CommandError(.failure, lines: tooLarge + [remedy])
        }
    }
}
