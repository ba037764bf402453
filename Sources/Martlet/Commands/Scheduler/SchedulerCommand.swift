import ArgumentParser
import Glibc
import SchedulerEngine
import StrategyHost

/// `martlet scheduler`: tools for those who write or choose scheduling strategies.
struct SchedulerCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "scheduler", abstract: "Test and compare scheduling strategies.",
        subcommands: [Test.self, Replay.self, Worker.self])

    struct Test: ParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "Test a strategy's library with the pods of a generated cluster.",
            discussion: """
                Does not need a server. The library must have the name libmartlet-ID.so.

                    martlet scheduler test plugins/libmartlet-most-cpu.so
                """)
        @Argument(help: "File of the library.") var library: String
        @Option(help: "Configuration of the strategy as JSON, as in spec.config of a SchedulingPolicy.") var config:
            String?

        func run() throws {
            let (directory, id) = try Self.split(library)
            let strategy: LoadedStrategy
            do throws(PluginRefusal) {
                strategy = try PluginLoader(directory: directory).load(id, config: config.map { Array($0.utf8) })
            } catch {
                throw StoreCommandError(description: error.reason)
            }
            print("strategy \(strategy.id) \(strategy.version), sha256 \(strategy.sha256)")
            let start = ContinuousClock.now
            let report = StrategyTrial(strategy) { ContinuousClock.now - start }.run()
            print("\(report.placed) of \(report.pods) pods placed on \(report.nodesUsed) of \(report.nodes) nodes")
            print("decisions: \(report.total / report.pods) on average, \(report.slowest) at most")
            for part in report.parts {
                print("  \(part.name): \(part.weight) x \(part.normalized) (\(part.raw))")
            }
            if let failure = report.failure { throw StoreCommandError(description: failure.reason) }
            if !report.isRepeatable {
                throw StoreCommandError(
                    description: "strategy \(strategy.id) does not decide the same again for the same nodes and pods")
            }
        }

        /// Splits `plugins/libmartlet-most-cpu.so` into the folder and `most-cpu`.
        static func split(_ path: String) throws -> (directory: String, id: String) {
            let slash = path.lastIndex(of: "/")
            let name = slash.map { path[path.index(after: $0)...] } ?? path[...]
            guard name.hasPrefix("libmartlet-"), name.hasSuffix(".so") else {
                throw StoreCommandError(description: "\(path): a strategy's library is called libmartlet-ID.so")
            }
            let directory = slash.map { String(path[..<$0]) } ?? "."
            return (directory.isEmpty ? "/" : directory, String(name.dropFirst(11).dropLast(3)))
        }
    }
}
