/// When the process of a strategy is started again, and when a call that has ended it is repeated. Has no clock.
///
/// Such calls are repeated so seldom that the process can be started again at once, so they affect no other pod.
struct RestartSchedule {
    /// A function, and the class of pods that it is called for.
    struct Call: Hashable {
        var function: HostedStrategy.Function
        var classDigest: Int
    }

    static let restartPause: Duration = .seconds(1)
    static let repetitionPause: Duration = .seconds(10)
    /// With more fatal calls than this, all of them are forgotten.
    private static let fatalCallsMax: Int = 4096

    /// Calls that ended the process when they were last made.
    private var fatalCalls: Set<Call> = []
    private var repeatAt: Duration = .zero
    /// Nil before the first restart.
    private var restartAt: Duration?

    func allows(_ call: Call, now: Duration) -> Bool { now >= repeatAt || !fatalCalls.contains(call) }

    mutating func recordReturn(of call: Call) { if !fatalCalls.isEmpty { fatalCalls.remove(call) } }

    /// Records a call that has ended the process. Its duration does not count as a pause.
    mutating func recordFault(of call: Call, since start: Duration, now: Duration) {
        if fatalCalls.count >= Self.fatalCallsMax { fatalCalls = [] }
        fatalCalls.insert(call)
        repeatAt = now + Self.repetitionPause
        restartAt = restartAt.map { $0 + (now - start) }
    }

    func allowsRestart(now: Duration) -> Bool { restartAt.map { now >= $0 } ?? true }

    mutating func recordRestart(now: Duration) { restartAt = now + Self.restartPause }
}
