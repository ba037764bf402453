import APIClient
import APIErrors
import ArgumentParser
import ControlPlane
import Kubernetes
import Posix
import Scheduler
import Store
import StoreCore
import Wire

extension SchedulerCommand {
    /// `martlet scheduler replay`: compares strategies on the pods of a backup.
    struct Replay: ParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "Schedule the pods of a snapshot again with other strategies, and compare the results.",
            discussion: """
                Does not need a server, and changes nothing. All pods except those of DaemonSets are scheduled again, in
                order of priority.

                    martlet store snapshot monday.snap
                    martlet scheduler replay --from monday.snap --strategy bin-packing --strategy spread
                """)
        @Option(help: "Snapshot file, or data directory of a stopped member.") var from: String
        @Option(help: "Name of a strategy. May be repeated.") var strategy: [String]
        @Option(help: "Configuration of the strategies as JSON, as in spec.config of a SchedulingPolicy.")
        var config: String?
        @Option(help: "Directory with the libraries of scheduling strategies.") var pluginDir: String?
        @Flag(help: "Print a JSON object for each strategy, with all pods.") var json = false

        func validate() throws {
            if strategy.isEmpty { throw ValidationError("--strategy names what is to be compared") }
        }

        func run() throws {
            let cluster = StoredCluster(
                time: SystemTime(),
                pluginDirectory: pluginDir ?? Settings.pluginDirectory(ofProgramIn: Files.programDirectory))
            try read(into: cluster)
            var results: [MartletSchedulingV1.SchedulingSimulationStatus] = []
            for strategy in strategy {
                do throws(APIError) {
                    results.append(try cluster.replay(strategy: strategy, config: config.map { Array($0.utf8) }))
                } catch { throw StoreCommandError(description: error.details?.causes.first?.message ?? error.message) }
            }
            var output = LineOutput()
            let lines = json ? zip(strategy, results).map { Self.json($0, $1) } : TextTable.lines(rows(results))
            for line in lines { try output.line(line) }
            try output.flush()
        }

        private func read(into cluster: StoredCluster) throws {
            let contents = try OfflineLog.open(from).contents()
            for type in StoredCluster.kinds {
                guard let resource = type.resource else { continue }
                let group = type.group.isEmpty ? "core" : type.group
                let keys = KeyRange.prefix(Array("/registry/default/\(group)/\(resource.name)/".utf8))
                var damage: String?
                try contents.forEachEntry(in: keys, at: nil) { key, value, _ in
                    do throws(ProtobufError) { cluster.add(try ObjectCodec.message([UInt8](value), as: type)) } catch {
                        damage = damage ?? "\(from): \(key.text) cannot be read: \(error)"
                    }
                }
                if let damage { throw StoreCommandError(description: damage) }
            }
        }

        private func rows(_ results: [MartletSchedulingV1.SchedulingSimulationStatus]) -> [[String]] {
            let summaries = results.map(\.summary)
            let before = summaries.first?.before ?? MartletSchedulingV1.ClusterUse()
            func row(_ name: String, _ value: (MartletSchedulingV1.ClusterUse) -> String) -> [String] {
                [name, value(before)] + summaries.map { value($0.after) }
            }
            return [
                ["", "BACKUP"] + strategy.map { $0.uppercased() }, row("nodes") { "\($0.nodes)" },
                row("nodes in use") { "\($0.nodesInUse)" }, row("cpu requested of them") { "\($0.cpuUtilization) %" },
                row("memory requested of them") { "\($0.memoryUtilization) %" },
                ["pods moved", "-"] + summaries.map { "\($0.moved)" },
                ["pods that fit nowhere", "-"] + summaries.map { "\($0.unschedulable)" },
            ]
        }

        private static func json(
            _ strategy: String, _ result: MartletSchedulingV1.SchedulingSimulationStatus
        ) -> String {
            var fields = JSONFields()
            fields.add("strategy", strategy)
            fields.add("summary", json: text(result.summary.tree))
            fields.add("pods", json: JSONFields.list(result.pods.map { text($0.tree) }))
            return fields.object
        }

        private static func text(_ message: Message) -> String {
            String(decoding: Value.message(message).json, as: UTF8.self)
        }
    }
}
