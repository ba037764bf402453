import ArgumentParser

/// `martlet version`: the same as `martlet --version`, for those who are used to `kubectl version`.
struct VersionCommand: ParsableCommand {
    static let configuration = CommandConfiguration(commandName: "version", abstract: "Show the version and commit.")

    func run() throws { throw CleanExit.message(Martlet.configuration.version) }
}
