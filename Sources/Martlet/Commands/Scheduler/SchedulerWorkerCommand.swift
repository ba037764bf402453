import ArgumentParser
import StrategyHost

extension SchedulerCommand {
    /// `martlet scheduler worker`: runs a strategy for the server that has started it.
    struct Worker: ParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "Run a strategy in a separate process. Started by the server only.", shouldDisplay: false)
        @Argument(help: "Directory with the strategy's library.") var directory: String
        @Argument(help: "Name of the strategy.") var strategy: String

        func run() throws {
            guard StrategyWorker.run(directory: directory, id: strategy) else {
                throw StoreCommandError(description: "only a server can start this command")
            }
        }
    }
}
