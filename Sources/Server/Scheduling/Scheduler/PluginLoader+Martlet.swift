import Posix
import StrategyHost

extension PluginLoader {
    /// The loader of Martlet's programs, which also finds the included strategies where they are installed.
    package static func martlet(directory: String, worker: WorkerProgram? = .martlet()) -> PluginLoader {
        let installed: String? = worker == nil ? nil : installedDirectory(ofProgramIn: Files.programDirectory)
        return PluginLoader(directory: directory, includedDirectory: installed, worker: worker)
    }

    /// Where strategies are: beside a program that was just built, or in the prefix that it was installed under.
    package static func installedDirectory(ofProgramIn directory: String) -> String {
        let beside = directory + "/lib/martlet/plugins"
        let parent = directory.lastIndex(of: "/").map { String(directory[..<$0]) } ?? directory + "/.."
        let installed = parent + "/lib/martlet/plugins"
        if Files.exists(beside) { return beside }
        // `swift build` leaves them next to the binary.
        return !Files.exists(installed) && Files.exists(directory + "/libmartlet-spread.so") ? directory : installed
    }
}
