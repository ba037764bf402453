import Posix
import StrategyHost

extension ChildProcess: WorkerProcess {}

extension WorkerProgram {
    /// Runs strategies with `martlet scheduler worker`.
    ///
    /// - Parameter path: This program.
    package static func martlet(_ path: String = "/proc/self/exe") -> WorkerProgram {
        WorkerProgram { directory, id, files in
            let environment = try Files.read("/proc/self/environ").split(separator: 0)
                .map { String(decoding: $0, as: UTF8.self) }
            return try ChildProcess(
                [path, "scheduler", "worker", directory, id], environment: environment, streams: files)
        }
    }
}
