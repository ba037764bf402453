/// What is known about a process that ended without shutting down.
package struct UncleanExit: Sendable {
    package enum Cause: Sendable {
        /// A signal handler ran, and has recorded the cause if it knew one.
        case fatalSignal
        case machineRestart
        case kill
    }

    private let cause: Cause
    private let work: [WorkTable.Work]

    /// - Parameter work: What was in progress, oldest first.
    package init(_ cause: Cause, work: [WorkTable.Work]) {
        self.cause = cause
        self.work = work
    }

    /// The lines for the log.
    package var report: [String] {
        let how: String =
            switch cause {
            case .fatalSignal: "crashed"
            case .machineRestart: "ended when the machine stopped, so its record of work in progress may be outdated"
            case .kill: "was killed"
            }
        return ["the previous process \(how)" + (work.isEmpty ? "; no request or object was in progress" : "")]
            + work.map { "in progress when the previous process ended: \($0)" }
    }
}
