@testable import Registry

/// Drives ``ServerCalls`` as the turns do, with a simulated clock.
struct WebhookSimulation {
    struct Result {
        /// The most calls that operations have waited for, and the most that were open.
        var peak = 0
        var openPeak = 0
        var timeouts = 0
        /// The timeouts that were not repeated.
        var final = 0
        var lastFinal: Duration?
        /// When the last operation has ended.
        var end: Duration = .zero
    }

    private struct Waiter {
        let operation: Int
        let caller: WebhookCaller
    }

    private struct Sent {
        let waiter: Waiter
        /// Nil for a REST call that no window affects.
        let call: ServerCall?
        let start: Duration
        let response: Duration
        var isAwaited = true
    }

    static let timeout: Duration = .seconds(10)

    /// The server never responds to the calls of this operation.
    var hangingOperation: Int?
    private let origin = ContinuousClock.now
    private var calls = ServerCalls<Waiter>()
    private var sent: [Sent] = []
    private var now: Duration = .zero
    private var result = Result()

    /// - Parameters:
    ///   - counts: The operations of each user.
    ///   - restTimes: When REST requests arrive, in ascending order.
    ///   - server: Returns when it responds to a call that arrives at a time.
    mutating func run(bulk counts: [Int], restAt restTimes: [Duration] = [], server: (Duration) -> Duration) -> Result {
        var operation = 0
        for (user, count) in counts.enumerated() {
            for _ in 0..<count {
                operation += 1
                enqueue(Waiter(operation: operation, caller: WebhookCaller(user: "\(user)", webhook: "w")), at: .last)
            }
        }
        var restTimes = restTimes[...]
        while true {
            for (waiter, call) in calls.beginCalls(now: origin + now) { send(waiter, call, to: server) }
            guard !restTimes.isEmpty || sent.contains(where: \.isAwaited) else { return result }
            let next = sent.map(nextEvent).enumerated().min { $0.element < $1.element }
            if let next, next.element <= restTimes.first ?? next.element {
                now = next.element
                handle(next.offset)
            } else {
                now = restTimes.removeFirst()
                let caller = WebhookCaller(user: "rest", webhook: "w")
                send(
                    Waiter(operation: 0, caller: caller), calls.beginWithoutWindow(caller, now: origin + now),
                    to: server)
            }
        }
    }

    private mutating func enqueue(_ waiter: Waiter, at place: ServerCalls<Waiter>.Place) {
        calls.enqueue(waiter, of: waiter.caller, timeout: Self.timeout, at: place)
    }

    private mutating func send(_ waiter: Waiter, _ call: ServerCall?, to server: (Duration) -> Duration) {
        if let call { calls.open(call, now: origin + now) }
        let response = waiter.operation == hangingOperation ? .seconds(100_000) : server(now)
        sent.append(Sent(waiter: waiter, call: call, start: now, response: response))
        result.peak = max(result.peak, sent.count(where: \.isAwaited))
        result.openPeak = max(result.openPeak, calls.openCount)
    }

    private func nextEvent(of one: Sent) -> Duration {
        guard one.isAwaited else { return one.response }
        let timerStart = one.call.flatMap(calls.timerStart).map { $0 - origin } ?? one.start
        return min(one.response, timerStart + Self.timeout)
    }

    private mutating func handle(_ index: Int) {
        let one = sent[index]
        let hasResponse = one.response == now
        if !hasResponse, let call = one.call, calls.mayLinger(call) {
            sent[index].isAwaited = false
        } else {
            sent.remove(at: index)
            if let call = one.call { calls.close(call, hasResponse: hasResponse, now: origin + now) }
        }
        guard one.isAwaited else { return }
        result.end = now
        if hasResponse {
            if let call = one.call { calls.recordSuccess(of: call, after: now - one.start) }
        } else {
            result.timeouts += 1
            if let call = one.call, !calls.recordFailure(of: call, after: now - one.start) {
                enqueue(one.waiter, at: .alone)
            } else {
                result.final += 1
                result.lastFinal = now
            }
        }
        if let call = one.call { calls.end(call, now: origin + now) }
    }
}
