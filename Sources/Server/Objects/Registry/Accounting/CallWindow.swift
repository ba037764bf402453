import DequeModule

/// A call that a ``CallWindow`` has let begin.
struct WindowCall: Sendable {
    fileprivate let number: Int
    /// The calls at its beginning, with itself.
    fileprivate let concurrency: Int
    /// The same with the calls that begin together with it, and can overtake it.
    fileprivate let company: Int
    /// The window's late responses before its beginning.
    fileprivate let lateCount: Int
    /// Whether abandoned calls may have been in the server's queue at its beginning.
    fileprivate let isBehindBacklog: Bool

    /// Returns how long the call may wait for the user's other ones, which does not count toward its timeout.
    ///
    /// A call that was not slowed down has overlapped with at most two rounds of the server, and the window is at most twice
    /// that. So at most three calls are ahead in the queue. Each may take twice as long as the fastest.
    func queueTime(at pace: WebhookPace) -> Duration { (pace.callTime ?? .zero) * (2 * min(company - 1, 3)) }
}

/// How fast a webhook is by itself. All users share it, so that none mistakes the queue of the others for a slow webhook.
struct WebhookPace: Sendable {
    /// The time of a call without a queue; nil before the first response.
    fileprivate var callTime: Duration?
}

/// Decides how many calls one user makes to a server of webhooks at a time. Has no lock or clock.
///
/// The window starts at one call, and can double with each round trip. It grows as long as concurrency does not slow the
/// calls down, and otherwise as far as the responses would stay fast if the server handled one call at a time.
struct CallWindow<Waiter> {
    static var sizeMax: Int { 128 }

    private(set) var size: Int = 1
    private var runningCount: Int = 0
    private var begunCount: Int = 0
    /// The calls up to this number have begun before a failure or in a pause, so their responses do not grow the window.
    private var outdatedThrough: Int = 0
    /// Whether a lone call has failed, and none has succeeded since.
    private var isDown: Bool = false
    /// The shortest one of the server's webhooks.
    private var timeout: Duration = .seconds(30)
    /// The number of calls after which a window that has shrunk to one call grows again.
    private var pauseCount: Int = 0
    /// The last call that was not slowed down. If an earlier one is slow, a queue is not the cause.
    private var unqueuedThrough: Int = 0
    /// The number of responses that took more than half of the timeout.
    private var lateCount: Int = 0
    /// How long the server may still work on abandoned calls.
    private var backlog: Duration = .zero
    private var waiting: Deque<Waiter> = []

    var isIdle: Bool { runningCount == 0 }

    /// Returns nil if the call has to wait. ``endCall()`` returns its waiter later.
    mutating func begin(_ waiter: Waiter, timeout: Duration, goesFirst: Bool) -> WindowCall? {
        self.timeout = min(self.timeout, timeout)
        if runningCount < size, waiting.isEmpty { return nextCall() }
        if goesFirst { waiting.prepend(waiter) } else { waiting.append(waiter) }
        return nil
    }

    /// - Parameter isShared: Whether other users call the server too.
    mutating func recordResponse(
        to call: WindowCall, after duration: Duration, _ pace: inout WebhookPace, isShared: Bool = false
    ) {
        if exchange(&isDown, with: false) { restart() }
        if duration > timeout / 2 { lateCount += 1 }
        reduceBacklog(by: call, after: duration)
        var callTime: Duration = min(pace.callTime ?? duration, duration)
        // If a queue of the user's own calls cannot explain the duration, the webhook has become slower.
        if !isShared { callTime = max(callTime, duration / (isLone(call) ? 1 : max(call.concurrency, size, 2))) }
        pace.callTime = callTime
        let isSlowedDown: Bool = duration > callTime * 1.5
        let fast: Duration = min(timeout / 2, max(timeout / 10, callTime * 3))
        let factor: Double = isSlowedDown ? min(2, fast / max(duration, .microseconds(1))) : 2
        let bearable: Int = min(max(1, Int(Double(call.concurrency) * factor)), Self.sizeMax)
        if !isSlowedDown { unqueuedThrough = max(unqueuedThrough, call.number) }
        if call.number > unqueuedThrough, duration > timeout / 2 {
            if bearable == 1, size > 1 {
                pauseCount = min(2 * pauseCount + 1, Self.sizeMax)
                outdatedThrough = begunCount + pauseCount
            }
            size = min(size, bearable)
        } else if call.number > outdatedThrough, size < bearable {
            size = isSlowedDown ? size + 1 : bearable
        }
    }

    /// Returns false if the other calls may be the cause, so that the call has to be repeated.
    mutating func recordFailure(of call: WindowCall, after duration: Duration) -> Bool {
        let hasWaited: Bool = duration > timeout / 2
        if hasWaited { abandon(call, after: duration) }
        if !isDown {
            isDown = isLone(call) && !(hasWaited && call.isBehindBacklog)
            restart()
        }
        // Otherwise each write would wait for the timeouts of all earlier ones.
        if isDown, hasWaited { size = min(size + 1, Self.sizeMax) }
        return isDown
    }

    /// Records a call that got no response, and that the server may still have in its queue.
    ///
    /// The late responses during the call show how fast that queue moves. They fall into its second half, so the estimate is
    /// about twice the server's time for a call. A server that hangs sends none, and gets no backlog.
    mutating func abandon(_ call: WindowCall, after duration: Duration) {
        reduceBacklog(by: call, after: duration)
        if lateCount > call.lateCount { backlog += duration / (lateCount - call.lateCount) }
    }

    /// Ends a call, and returns those that may begin.
    mutating func endCall() -> [(waiter: Waiter, call: WindowCall)] {
        runningCount -= 1
        var ready: [(waiter: Waiter, call: WindowCall)] = []
        while runningCount < size, let waiter = waiting.popFirst() { ready.append((waiter, nextCall())) }
        return ready
    }

    private func isLone(_ call: WindowCall) -> Bool { call.concurrency == 1 && call.number == begunCount }

    private mutating func reduceBacklog(by call: WindowCall, after duration: Duration) {
        if call.isBehindBacklog { backlog = max(.zero, backlog - duration / call.company) }
    }

    private mutating func restart() {
        size = 1
        outdatedThrough = begunCount
    }

    private mutating func nextCall() -> WindowCall {
        runningCount += 1
        begunCount += 1
        return WindowCall(
            number: begunCount, concurrency: runningCount, company: min(size, runningCount + waiting.count),
            lateCount: lateCount, isBehindBacklog: backlog > .zero)
    }
}
