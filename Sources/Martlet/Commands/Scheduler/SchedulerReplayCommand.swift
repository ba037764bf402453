import APIClient
import APIErrors
import ArgumentParser
import CommandSupport
import ControlPlane
import Kubernetes
import Posix
import Scheduler
import StrategyHost
import Wire

extension SchedulerCommand {
    /// `martlet scheduler replay`: compares strategies on the pods of a backup.
    struct Replay: ParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "Schedule the pods of a snapshot or a dump again with other strategies, and compare the results.",
            discussion: """
                Does not need a server, and changes nothing. All pods are scheduled again, in order of priority, \
                except static pods and those of DaemonSets and other schedulers.

                    martlet store snapshot monday.snap
                    martlet scheduler replay --from monday.snap \\
                        --strategy bin-packing --strategy spread
                """)
        @Option(help: "Snapshot, data directory of a stopped member, or any dump that advise reads. May be repeated.")
        var from: [String]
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
                pluginDirectory: pluginDir ?? PluginLoader.installedDirectory(ofProgramIn: Files.programDirectory))
            let read = try ClusterObjects(from: from)
            if read.isDump { try read.checkNotEmpty() }
            for object in read.objects { cluster.add(object) }
            for gap in read.gaps { LogOutput.writeLine(gap) }
            var results: [MartletSchedulingV1.SchedulingSimulationStatus] = []
            for strategy in strategy {
                let spec = MartletSchedulingV1.SchedulingSimulationSpec {
                    $0.strategy = strategy
                    $0.config = config.map { RawJSON(bytes: Array($0.utf8)) }
                    $0.replaceRunning = true
                }
                do throws(APIError) { results.append(try cluster.simulate(spec)) } catch {
                    throw CommandError(error.details?.causes.first?.message ?? error.message)
                }
            }
            var output = LineOutput()
            let lines = json ? zip(strategy, results).map { Self.json($0, $1) } : TextTable.lines(rows(results))
            for line in lines { try output.line(line) }
            try output.flush()
        }

        private func rows(_ results: [MartletSchedulingV1.SchedulingSimulationStatus]) -> [[String]] {
            let summaries = results.map(\.summary)
            let before = summaries.first?.before ?? MartletSchedulingV1.ClusterUse()
            func row(_ name: String, _ value: (MartletSchedulingV1.ClusterUse) -> String) -> [String] {
                [name, value(before)] + summaries.map { value($0.after) }
            }
            let gpus: [[String]] = before.gpus > 0 ? [row("GPUs of the nodes in use") { "\($0.gpusOfNodesInUse)" }] : []
            return [
                ["", "BACKUP"] + strategy.map { $0.uppercased() }, row("nodes") { "\($0.nodes)" },
                row("nodes in use") { "\($0.nodesInUse)" }, row("their CPU requested") { "\($0.cpuUtilization) %" },
                row("their memory requested") { "\($0.memoryUtilization) %" },
                ["pods moved", "-"] + summaries.map { "\($0.moved)" },
                ["pods that fit nowhere", "-"] + summaries.map { "\($0.unschedulable)" },
                row("workloads on one node") { "\($0.workloadsOnOneNode)" },
                row("workloads in one zone") { "\($0.workloadsInOneZone)" },
            ] + gpus
        }

        private static func json(
            _ strategy: String, _ result: MartletSchedulingV1.SchedulingSimulationStatus
        ) -> String {
            var fields = JSONFields()
            fields.add("strategy", strategy)
            fields.add("summary", json: result.summary.tree.jsonText)
            fields.add("pods", json: JSONFields.list(result.pods.map(\.tree.jsonText)))
            return fields.object
        }
    }
}
