import ArgumentParser
import Backups
import CommandSupport
import ControlPlane
import KubeClient
import Posix
import Registry

extension StoreCommand {
    /// `martlet store undelete`: brings deleted objects back from a snapshot.
    struct UndeleteObjects: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "undelete",
            abstract: "Bring deleted objects back from a snapshot into a running cluster.",
            discussion: """
                Objects come back with their UIDs and their dependents:

                    martlet store undelete --from backup.snap -n shop secret/db deploy/web
                    martlet store undelete --from backup.snap -n shop   # the whole namespace
                    martlet store undelete --from backup.snap crd/widgets.example.com

                Existing objects are never changed, so you can repeat the command. Revoked \
                tokens stay invalid. Pods, nodes and the data of deleted volumes do not come \
                back. If a Secret or other configuration fails, the workloads and custom \
                resources of its namespace are held back. Requires the role cluster-admin. Exits \
                with status 1 if an object fails, or if a named object cannot come back.
                """)
        @Option(help: ArgumentHelp("Snapshot file, or data directory of a stopped member.", valueName: "snapshot"))
        var from: String
        @Option(
            name: .shortAndLong, help: "Namespace of the named objects. Without objects: the namespace to undelete.")
        var namespace: String?
        @Argument(help: ArgumentHelp("Objects to undelete.", valueName: "resource/name")) var objects: [String] = []
        @Flag(help: "Run admission and validation, and print the result, but change nothing.") var dryRun = false
        @OptionGroup var server: ServerOption
        @Flag(help: "Print the result for every object as JSON.") var json = false

        private typealias Row = (key: EntryKey, value: UndeleteOutcome)
        private static let progressInterval: Duration = .seconds(2)

        func validate() throws {
            guard namespace != nil || !objects.isEmpty else {
                throw ValidationError("name what to undelete: RESOURCE/NAME, or --namespace NAME")
            }
        }

        func run() async throws {
            let snapshot = try SnapshotFile.open(from)
            let connection = try ClusterConnection(try await server.config(), userAgent: "martlet-undelete")
            do {
                try await execute(
                    Undelete(objects, namespace: namespace, from: snapshot, into: connection, isDryRun: dryRun))
            } catch {
                await connection.shutdown()
                throw error
            }
            await connection.shutdown()
        }

        private func execute(_ planned: Undelete) async throws {
            var undelete = planned
            let progress = Progress(after: Self.progressInterval, interval: Self.progressInterval)
            do {
                try await undelete.run { left in progress.report("\(left) objects left") }
            } catch {
                try show(undelete.outcomes)
                throw CommandError("\(error). Run the command again to continue")
            }
            try show(undelete.outcomes)
            guard undelete.isComplete else {
                throw CommandError("Some objects are not back. Resolve the causes, and run the command again")
            }
        }

        private func show(_ outcomes: [EntryKey: UndeleteOutcome]) throws {
            // What needs attention comes last.
            let groups: [[Row]] = UndeleteOutcome.Result.allCases.map { result in
                outcomes.filter { $0.value.result == result }.sorted { $0.key < $1.key }
            }.filter { !$0.isEmpty }
            var output = LineOutput()
            for line in json ? [document(groups.flatMap { $0 })] : table(groups) { try output.line(line) }
            try output.flush()
        }

        private func table(_ groups: [[Row]]) -> [String] {
            let rows: [[String]] = groups.joined().filter { $1.result == .restored || !$1.note.isEmpty }.map {
                [$0.namespace, $0.text, $1.result.rawValue, $1.note]
            }
            let lines = rows.isEmpty ? [] : TextTable.lines([["NAMESPACE", "OBJECT", "RESULT", "NOTE"]] + rows)
            let totals: [String] = groups.map { group in
                switch group[0].value.result {
                case .exists: "\(group.count) already present"
                case .transient: "\(group.count) left to the cluster (such as pods and events)"
                case let result: "\(group.count) \(result.rawValue)"
                }
            }
            return lines + [totals.joined(separator: ", ") + (dryRun ? " (dry run: nothing was changed)" : "")]
        }

        private func document(_ rows: [Row]) -> String {
            let objects: [String] = rows.map { key, outcome in
                var fields = JSONFields()
                fields.add("resource", key.resource)
                fields.add("namespace", key.namespace)
                fields.add("name", key.name)
                fields.add("result", outcome.result.rawValue)
                fields.add("note", outcome.note)
                return fields.object
            }
            var fields = JSONFields()
            fields.add("dryRun", dryRun)
            fields.add("objects", json: JSONFields.list(objects))
            return fields.object
        }
    }
}
