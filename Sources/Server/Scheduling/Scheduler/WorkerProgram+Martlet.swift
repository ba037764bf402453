import Posix
import StrategyHost

extension ChildProcess: WorkerProcess {}

extension WorkerProgram {
    /// Runs strategies with `martlet scheduler worker`.
    ///
    /// - Parameter path: This program.
    package static func martlet(_ path: String = "/proc/self/exe") -> WorkerProgram {
        WorkerProgram { arguments, environment, files in
            try ChildProcess([path] + arguments, environment: environment, streams: files)
        }
    }
}
