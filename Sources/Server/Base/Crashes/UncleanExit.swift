/// What is known about a process that ended without shutting down.
package struct UncleanExit: Sendable {
    package enum Cause: Sendable {
        /// A signal handler ran, and has recorded the cause if it knew one.
        case fatalSignal
        /// The kernel has killed a process for lack of memory since shortly before the exit.
        case outOfMemory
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
            case .outOfMemory: "was killed, probably because it ran out of memory"
            case .machineRestart: "ended when the machine stopped, so its record of work in progress may be outdated"
            case .kill: "was killed"
            }
        return ["the previous process \(how)" + (work.isEmpty ? "; no request or object was in progress" : "")]
            + work.map { "in progress when the previous process ended: \($0)" }
    }

    /// The objects that may have exhausted the memory.
    ///
    /// That takes time, so a request in progress is a likelier cause than anything that began after it. An object is
    /// not blamed for a scheduling strategy either.
    package var suspects: Set<Activity> {
        guard cause == .outOfMemory else { return [] }
        var suspects: Set<Activity> = []
        var isAfterRequest: Bool = false
        for entry in work {
            switch entry {
            case .request: isAfterRequest = true
            case .component(var activity) where !activity.strategy.isEmpty:
                activity.strategy = ""
                suspects.remove(activity)
            case .component(let activity): if !isAfterRequest { suspects.insert(activity) }
            }
        }
        return suspects
    }
}
