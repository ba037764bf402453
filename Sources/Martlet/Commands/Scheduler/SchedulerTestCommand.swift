import ArgumentParser
import CommandSupport
import ControlPlane
import Posix
import Scheduler
import SchedulerEngine
import StrategyHost

extension SchedulerCommand {
    /// `martlet scheduler test`: runs a library on generated clusters, and prints how good its placements are.
    struct Test: ParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "Test a strategy's library on generated clusters, and compare its placements with Martlet's.",
            discussion: """
                Does not need a server. The library must have the name libmartlet-ID.so. The test fails if the \
                strategy crashes, returns errors, places no pod, or decides differently in a second run.

                    martlet scheduler test plugins/libmartlet-most-cpu.so
                """)
        @Argument(help: "File of the library.") var library: String
        @Option(help: "Configuration of the strategy as JSON, as in spec.config of a SchedulingPolicy.")
        var config: String?
        @Flag(help: "Print a JSON object with the figures of each strategy.") var json = false

        private typealias Column = (id: String, quality: StrategyTrial.Quality)

        func run() throws {
            let (directory, id) = try Self.split(library)
            let start = ContinuousClock.now
            let clock = { ContinuousClock.now - start }
            let strategy: any PluginStrategy
            let others: [Column]
            do throws(PluginRefusal) {
                let loader = PluginLoader(directory: directory, worker: .martlet())
                let config = config.map { Array($0.utf8) }
                strategy = try loader.loadContained(id, config: config)
                others = try Self.comparisons(except: id, clock: clock)
            } catch {
                throw CommandError(error.reason)
            }
            let trial = StrategyTrial(strategy, clock: clock)
            let report = trial.run()
            let second = report.failure == nil ? trial.run() : report
            if let failure = second.failure { throw CommandError(failure.reason) }
            if let failure = trial.failureWithLabels() {
                throw CommandError("if its labels have the value \"true\" or \"1\", \(failure.reason)")
            }
            if report.placesNothing { throw CommandError(PluginRefusal.placesNothing(id).reason) }
            guard second.nodes == report.nodes else {
                throw CommandError(
                    "strategy \(id) does not decide the same again for the same nodes and pods")
            }
            let columns = [(id, report.quality)] + others
            var output = LineOutput()
            for line in json ? columns.map(Self.json) : Self.text(strategy, report, columns) { try output.line(line) }
            try output.flush()
        }

        /// The figures of `spread`, and of `bin-packing` if it is installed.
        private static func comparisons(
            except id: String, clock: @escaping () -> Duration
        ) throws(PluginRefusal) -> [Column] {
            var columns: [Column] = id == "spread" ? [] : [("spread", StrategyTrial(nil, clock: clock).run().quality)]
            let installed = PluginLoader(
                directory: PluginLoader.installedDirectory(ofProgramIn: Files.programDirectory))
            let packing = "bin-packing"
            if id != packing, installed.available().contains(packing) {
                columns.append((packing, StrategyTrial(try installed.load(packing), clock: clock).run().quality))
            }
            return columns
        }

        private static func text(
            _ strategy: any PluginStrategy, _ report: StrategyTrial.Report, _ columns: [Column]
        ) -> [String] {
            func row(_ name: String, _ value: (StrategyTrial.Quality) -> String) -> [String] {
                [name] + columns.map { value($0.quality) }
            }
            func microseconds(_ duration: Duration) -> Int { Int(duration / .microseconds(1)) }
            var lines = ["strategy \(strategy.id) \(strategy.version), sha256 \(strategy.sha256)", ""]
            lines += TextTable.lines([
                [""] + columns.map { $0.id.uppercased() }, row("services: nodes in use, of 100") { "\($0.nodesInUse)" },
                row("services: cores of these nodes") { "\($0.coresInUse)" },
                row("services: workloads on one node, of 333") { "\($0.workloadsOnOneNode)" },
                row("services: pending pods, of 999") { "\($0.servicePodsPending)" },
                row("whole GPUs: allocated at saturation") { "\(rounded($0.gpusAllocated)) %" },
                row("shared GPUs: allocated at saturation") { "\(rounded($0.sharedGPUsAllocated)) %" },
                row("usage: busiest node, of the mean") { "\(Int((100 * $0.busiestNode).rounded())) %" },
            ])
            let average = microseconds(report.total / max(report.decisions, 1))
            lines += [
                "",
                "\(report.decisions) decisions: \(average) µs on average, \(microseconds(report.slowest)) µs at most",
            ]
            guard let node = report.example, !node.scores.isEmpty else { return lines }
            lines.append("score of the best node for one more pod: \(node.score)")
            lines += node.scores.map { "  \($0.name): \($0.weight) x \($0.normalized) (\($0.raw))" }
            let sum = node.scores.reduce(0) { $0 &+ $1.weight &* $1.normalized }
            if sum != node.score {
                lines.append("warning: the parts that explain returns add up to \(sum), not to the score")
            }
            return lines
        }

        private static func json(_ column: Column) -> String {
            var fields = JSONFields()
            fields.add("strategy", column.id)
            fields.add("nodesInUse", json: "\(column.quality.nodesInUse)")
            fields.add("coresInUse", json: "\(column.quality.coresInUse)")
            fields.add("workloadsOnOneNode", json: "\(column.quality.workloadsOnOneNode)")
            fields.add("pendingPods", json: "\(column.quality.servicePodsPending)")
            fields.add("gpuAllocationPercent", json: "\(rounded(column.quality.gpusAllocated))")
            fields.add("sharedGPUAllocationPercent", json: "\(rounded(column.quality.sharedGPUsAllocated))")
            fields.add("busiestNodePercent", json: "\(rounded(100 * column.quality.busiestNode))")
            return fields.object
        }

        private static func rounded(_ number: Double) -> Double { (10 * number).rounded() / 10 }

        /// Splits `plugins/libmartlet-most-cpu.so` into the folder and `most-cpu`.
        static func split(_ path: String) throws -> (directory: String, id: String) {
            let slash = path.lastIndex(of: "/")
            let name = slash.map { path[path.index(after: $0)...] } ?? path[...]
            guard name.hasPrefix("libmartlet-"), name.hasSuffix(".so") else {
                throw CommandError("\(path): a strategy's library is called libmartlet-ID.so")
            }
            let directory = slash.map { String(path[..<$0]) } ?? "."
            return (directory.isEmpty ? "/" : directory, String(name.dropFirst(11).dropLast(3)))
        }
    }
}
