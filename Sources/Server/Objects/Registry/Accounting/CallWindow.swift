import DequeModule

/// A call that a ``CallWindow`` has let begin.
struct WindowCall: Sendable {
    fileprivate let number: Int
    /// The calls at its beginning, with itself.
    fileprivate let concurrency: Int
}

/// Decides how many calls one user makes to a server of webhooks at a time. Has no lock or clock.
///
/// The window starts at one call, and can double with each round trip. It grows only as far as the responses would stay
/// fast if the server handled one call at a time.
struct CallWindow<Waiter> {
    static var sizeMax: Int { 128 }

    private(set) var size: Int = 1
    private var runningCount: Int = 0
    private var begunCount: Int = 0
    /// The calls up to this number have begun before a failure, so their responses do not grow the window.
    private var outdatedThrough: Int = 0
    /// Whether a lone call has failed, and none has succeeded since.
    private var isDown: Bool = false
    /// The shortest one of the server's webhooks.
    private var timeout: Duration = .seconds(30)
    private var fastest: Duration = .seconds(30)
    private var waiting: Deque<Waiter> = []

    var isIdle: Bool { runningCount == 0 }

    /// Returns nil if the call has to wait. ``endCall()`` returns its waiter later.
    mutating func begin(_ waiter: Waiter, timeout: Duration, goesFirst: Bool) -> WindowCall? {
        self.timeout = min(self.timeout, timeout)
        if runningCount < size, waiting.isEmpty { return nextCall() }
        if goesFirst { waiting.prepend(waiter) } else { waiting.append(waiter) }
        return nil
    }

    mutating func recordResponse(to call: WindowCall, after duration: Duration) {
        if exchange(&isDown, with: false) { restart() }
        fastest = min(fastest, duration)
        // A webhook that is slow by itself may still handle many calls at a time.
        let fast: Duration = min(timeout / 2, max(timeout / 10, fastest * 2.5))
        let factor: Double = min(2, fast / max(duration, .microseconds(1)))
        let bearable: Int = min(max(1, Int(Double(call.concurrency) * factor)), Self.sizeMax)
        if duration > timeout / 2 {
            size = min(size, bearable)
        } else if call.number > outdatedThrough, size < bearable {
            size += 1
        }
    }

    /// Returns false if the other calls may be the cause, so that the call has to be repeated.
    mutating func recordFailure(of call: WindowCall, after duration: Duration) -> Bool {
        if !isDown {
            isDown = call.concurrency == 1 && call.number == begunCount
            restart()
        }
        // Otherwise each write would wait for the timeouts of all earlier ones.
        if isDown, duration > timeout / 2 { size = min(size + 1, Self.sizeMax) }
        return isDown
    }

    /// Ends a call, and returns those that may begin.
    mutating func endCall() -> [(waiter: Waiter, call: WindowCall)] {
        runningCount -= 1
        var ready: [(waiter: Waiter, call: WindowCall)] = []
        while runningCount < size, let waiter = waiting.popFirst() { ready.append((waiter, nextCall())) }
        return ready
    }

    private mutating func restart() {
        size = 1
        outdatedThrough = begunCount
    }

    private mutating func nextCall() -> WindowCall {
        runningCount += 1
        begunCount += 1
        return WindowCall(number: begunCount, concurrency: runningCount)
    }
}
