import DequeModule

/// A call that a ``CallWindow`` has let begin.
struct WindowCall: Sendable {
    fileprivate let number: Int
    /// The calls at its beginning, with itself.
    fileprivate let concurrency: Int
}

/// How fast a webhook is by itself. All users share it, so that none mistakes the queue of the others for a slow webhook.
struct WebhookPace: Sendable {
    /// The time of a call without a queue; nil before the first response.
    fileprivate var callTime: Duration?
}

/// Decides how many calls one user makes to a server of webhooks at a time. Has no lock or clock.
///
/// The window starts at one call, and can double with each round trip. It grows as long as concurrency does not slow the
/// calls down, and otherwise as far as the responses would stay fast if the server handled one call at a time. Its size
/// decides only about speed: ``ServerCalls`` keeps a window that is too large from making a call fail.
struct CallWindow<Waiter> {
    static var sizeMax: Int { 128 }

    private(set) var size: Int = 1
    private(set) var runningCount: Int = 0
    private var begunCount: Int = 0
    /// The calls up to this number have begun before a failure or in a pause, so their responses do not grow the window.
    private var outdatedThrough: Int = 0
    /// The shortest one of the server's webhooks.
    private var timeout: Duration = .seconds(30)
    /// The number of calls after which a window that has shrunk to one call grows again.
    private var pauseCount: Int = 0
    /// The last call that was not slowed down. If an earlier one is slow, a queue is not the cause.
    private var unqueuedThrough: Int = 0
    private var waiting: Deque<Waiter> = []

    var isIdle: Bool { runningCount == 0 && waiting.isEmpty }

    mutating func enqueue(_ waiter: Waiter, timeout: Duration, goesFirst: Bool) {
        self.timeout = min(self.timeout, timeout)
        if goesFirst { waiting.prepend(waiter) } else { waiting.append(waiter) }
    }

    /// Removes the first waiter, if there is room for its call.
    mutating func takeWaiter() -> Waiter? { runningCount < size ? waiting.popFirst() : nil }

    mutating func beginCall() -> WindowCall {
        runningCount += 1
        begunCount += 1
        return WindowCall(number: begunCount, concurrency: runningCount)
    }

    mutating func endCall() { runningCount -= 1 }

    /// - Parameter isShared: Whether other users call the server too.
    mutating func recordResponse(
        to call: WindowCall, after duration: Duration, _ pace: inout WebhookPace, isShared: Bool
    ) {
        var callTime: Duration = min(pace.callTime ?? duration, duration)
        let isLone: Bool = call.concurrency == 1 && call.number == begunCount
        // If a queue of the user's own calls cannot explain the duration, the webhook has become slower.
        if !isShared { callTime = max(callTime, duration / (isLone ? 1 : max(call.concurrency, size, 2))) }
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

    /// Grows after a timeout of a webhook that is down. Otherwise each write would wait for the timeouts of all earlier ones.
    mutating func recordFinalFailure(after duration: Duration) {
        if duration > timeout / 2 { size = min(size + 1, Self.sizeMax) }
    }

    mutating func restart() {
        size = 1
        outdatedThrough = begunCount
    }
}
