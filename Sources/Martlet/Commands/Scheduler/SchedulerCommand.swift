import ArgumentParser

/// `martlet scheduler`: tools for those who write or choose scheduling strategies.
struct SchedulerCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "scheduler", abstract: "Create, test and compare scheduling strategies (preview).",
        subcommands: [Advise.self, New.self, Test.self, Replay.self])
}
