/// Who calls which webhook of a server.
struct WebhookCaller: Sendable {
    let user: String
    /// Tells the calls of a server apart that can differ in speed, or fail independently.
    let webhook: String
}

/// A call that ``ServerCalls`` has let begin.
struct ServerCall: Sendable {
    fileprivate let number: Int
    fileprivate let caller: WebhookCaller
    /// Nil for the call of a REST request, whose concurrency is its client's choice.
    fileprivate let inWindow: WindowCall?
    /// The number of calls that the windows have begun, with this one. Nil if another one was running then.
    fileprivate let loneAt: Int?
}

/// The calls of all users to one server of webhooks. Has no lock or clock.
///
/// Two rules keep the calls of the users' ``CallWindow``s from making any call fail, however the server's speed changes:
///
/// - A call's timer starts again with each response to a call that may be ahead of it. A call that has timed out or is
///   cancelled stays open, so that its response is seen too.
/// - A call that fails while another one was running is repeated, and the first such repetition runs alone. Failures
///   are final from that of a lone call until the webhook's next success.
struct ServerCalls<Waiter> {
    typealias Instant = ContinuousClock.Instant

    enum Place {
        case last, first
        /// For the repetition of a failed call.
        case alone
    }

    private struct User {
        var window: CallWindow<(Waiter, WebhookCaller)> = CallWindow()
        /// The webhooks that it has called.
        var called: Set<String> = []
        var lastEnd: Instant?
    }

    private struct Timer {
        var start: Instant
        /// Counted at the first response, since calls that begin together can overtake each other.
        var aheadCount: Int?
        /// Whether its own call is sent.
        var isOpen: Bool = false
    }

    /// Limits the open calls that no operation waits for.
    static var lingeringCountMax: Int { 256 }

    /// The windows' calls that the server has not responded to.
    private(set) var openCount: Int = 0
    /// The same for the REST calls that have begun among them.
    private var openRESTCount: Int = 0
    private var users: [String: User] = [:]
    /// By webhook.
    private var paces: [String: WebhookPace] = [:]
    /// The webhooks at which a lone call has failed, and none has succeeded since.
    private var down: Set<String> = []
    /// By the number of each call that has not ended.
    private var timers: [Int: Timer] = [:]
    private var lastNumber: Int = 0
    /// Of the windows' calls.
    private var begunCount: Int = 0
    private var runningCount: Int = 0
    /// The repetition that begins when the running calls have ended.
    private var nextAlone: (Waiter, WebhookCaller)?
    private var runsAlone: Bool = false

    var isUnused: Bool { users.isEmpty && timers.isEmpty && openCount + openRESTCount == 0 && nextAlone == nil }

    // MARK: Turns

    /// ``beginCalls(now:)`` returns the waiter when it is its turn.
    mutating func enqueue(_ waiter: Waiter, of caller: WebhookCaller, timeout: Duration, at place: Place) {
        // The size of an idle window tells nothing about a webhook that it has not called.
        if users[caller.user, default: User()].called.insert(caller.webhook).inserted,
            users[caller.user]?.window.isIdle == true
        {
            users[caller.user]?.window = CallWindow()
        }
        if place == .alone, nextAlone == nil, !down.contains(caller.webhook) {
            nextAlone = (waiter, caller)
        } else {
            users[caller.user]?.window.enqueue((waiter, caller), timeout: timeout, goesFirst: place != .last)
        }
    }

    /// Has to be called after ``enqueue(_:of:timeout:at:)`` and ``end(_:now:)``.
    mutating func beginCalls(now: Instant) -> [(waiter: Waiter, call: ServerCall)] {
        if let (waiter, caller) = nextAlone {
            guard runningCount == 0 else { return [] }
            nextAlone = nil
            runsAlone = true
            return [(waiter, beginInWindow(caller, now: now))]
        }
        guard !runsAlone else { return [] }
        var begun: [(waiter: Waiter, call: ServerCall)] = []
        for name in Array(users.keys) {
            while let (waiter, caller) = users[name]?.window.takeWaiter() {
                begun.append((waiter, beginInWindow(caller, now: now)))
            }
        }
        return begun
    }

    /// Begins the call of a REST request. Returns nil if no call of a window can be ahead of it.
    mutating func beginWithoutWindow(_ caller: WebhookCaller, now: Instant) -> ServerCall? {
        guard openCount > 0 || runningCount > 0 else { return nil }
        return begin(caller, inWindow: nil, isAlone: runningCount == 0, now: now)
    }

    /// Records that the operation no longer waits for a call, which may stay open.
    mutating func end(_ call: ServerCall, now: Instant) {
        timers[call.number] = nil
        guard call.inWindow != nil else { return }
        runningCount -= 1
        runsAlone = false
        users[call.caller.user]?.window.endCall()
        users[call.caller.user]?.lastEnd = now
    }

    mutating func removeWindows(idleSince limit: Instant) {
        users = users.filter { !$0.value.window.isIdle || $0.value.lastEnd.map { $0 >= limit } ?? true }
    }

    private mutating func beginInWindow(_ caller: WebhookCaller, now: Instant) -> ServerCall {
        begunCount += 1
        runningCount += 1
        let inWindow: WindowCall = users[caller.user, default: User()].window.beginCall()
        return begin(caller, inWindow: inWindow, isAlone: runningCount == 1, now: now)
    }

    private mutating func begin(_ caller: WebhookCaller, inWindow: WindowCall?, isAlone: Bool, now: Instant)
        -> ServerCall
    {
        lastNumber += 1
        timers[lastNumber] = Timer(start: now)
        return ServerCall(number: lastNumber, caller: caller, inWindow: inWindow, loneAt: isAlone ? begunCount : nil)
    }

    // MARK: Timers

    /// Records that a call is sent, which starts its timer.
    mutating func open(_ call: ServerCall, now: Instant) {
        timers[call.number] = Timer(start: now, isOpen: true)
        if call.inWindow == nil { openRESTCount += 1 } else { openCount += 1 }
    }

    /// Records that the server has responded to an open call, or that its connection is closed.
    mutating func close(_ call: ServerCall, hasResponse: Bool, now: Instant) {
        let queuedCount: Int = openCount + openRESTCount
        if call.inWindow == nil { openRESTCount -= 1 } else { openCount -= 1 }
        guard hasResponse else { return }
        for index in timers.indices where timers.keys[index] != call.number {
            let timer: Timer = timers.values[index]
            let aheadCount: Int = timer.aheadCount ?? queuedCount - (timer.isOpen ? 1 : 0)
            guard aheadCount > 0 else { continue }
            timers.values[index] = Timer(start: now, aheadCount: aheadCount - 1, isOpen: timer.isOpen)
        }
    }

    /// Returns the time from which a call's timeout counts; nil after its end.
    func timerStart(of call: ServerCall) -> Instant? { timers[call.number]?.start }

    /// Whether a call stays open after its operation has stopped waiting.
    func mayLinger(_ call: ServerCall) -> Bool {
        call.inWindow != nil && openCount - runningCount < Self.lingeringCountMax
    }

    // MARK: Outcomes

    mutating func recordSuccess(of call: ServerCall, after duration: Duration) {
        if down.remove(call.caller.webhook) != nil { restartWindows() }
        guard let inWindow = call.inWindow else { return }
        let isShared: Bool = runningCount > users[call.caller.user]?.window.runningCount ?? 0
        users[call.caller.user]?.window.recordResponse(
            to: inWindow, after: duration, &paces[call.caller.webhook, default: WebhookPace()], isShared: isShared)
    }

    /// Returns false if other calls may be the cause, so that the call has to be repeated.
    mutating func recordFailure(of call: ServerCall, after duration: Duration) -> Bool {
        let isLone: Bool = call.loneAt == begunCount
        let isDown: Bool = down.contains(call.caller.webhook)
        // Other REST requests may have overloaded the server, so this failure tells nothing about the windows' calls.
        if call.inWindow == nil, isLone || isDown { return true }
        if !isDown { restartWindows() }
        guard isLone || isDown else { return false }
        down.insert(call.caller.webhook)
        users[call.caller.user]?.window.recordFinalFailure(after: duration)
        return true
    }

    private mutating func restartWindows() { for index in users.indices { users.values[index].window.restart() } }
}
