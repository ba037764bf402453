import Testing

@testable import Registry

@Suite("The window for the calls to a webhook")
struct CallWindowTests {
    private static let timeout: Duration = .seconds(10)

    /// Makes calls to a server, which returns when it responds to a call that arrives at a time.
    ///
    /// - Returns: The most concurrent calls, the number of timeouts, how many of them were final, and the time of the end.
    private func run(_ count: Int, server: (Duration) -> Duration) -> (
        peak: Int, timeouts: Int, final: Int, end: Duration
    ) {
        var window = CallWindow<Int>()
        var pace = WebhookPace()
        var running: [(call: WindowCall, start: Duration, end: Duration, limit: Duration)] = []
        var (peak, timeouts, final) = (0, 0, 0)
        var now: Duration = .zero
        func start(_ call: WindowCall?) {
            guard let call else { return }
            let limit: Duration = now + Self.timeout + call.queueTime(at: pace)
            running.append((call, now, min(server(now), limit), limit))
            peak = max(peak, running.count)
        }
        for number in 0..<count { start(window.begin(number, timeout: Self.timeout, goesFirst: false)) }
        #expect(running.count == 1)
        while let next = running.indices.min(by: { running[$0].end < running[$1].end }) {
            let (call, began, end, limit) = running.remove(at: next)
            now = end
            if end < limit {
                window.recordResponse(to: call, after: end - began, &pace)
            } else {
                timeouts += 1
                if window.recordFailure(of: call, after: Self.timeout) {
                    final += 1
                } else {
                    start(window.begin(0, timeout: Self.timeout, goesFirst: true))
                }
            }
            for ready in window.endCall() { start(ready.call) }
        }
        #expect(window.isIdle)
        return (peak, timeouts, final, now)
    }

    @Test("lets no call time out at a server with one thread", arguments: [1, 20, 400, 2_000, 3_000, 4_900, 9_000])
    func serial(milliseconds: Int) {
        var free: Duration = .zero
        let result = run(1_000) { now in
            free = max(free, now) + .milliseconds(milliseconds)
            return free
        }
        #expect(result.timeouts == 0)
        #expect(milliseconds < 2_000 || result.peak == 2)
    }

    @Test("lets no call time out at a server with a few threads", arguments: [400, 3_000, 4_900, 9_000], [2, 5, 16])
    func pool(milliseconds: Int, threadCount: Int) {
        var free: [Duration] = Array(repeating: .zero, count: threadCount)
        var count: Int = 0
        let result = run(1_000) { now in
            count += 1
            let end: Duration = max(free.removeFirst(), now) + .milliseconds(milliseconds + count * 37 % 100)
            free = (free + [end]).sorted()
            return end
        }
        #expect(result.timeouts == 0 && result.peak >= threadCount)
    }

    @Test("doubles with each round trip of a slow server", arguments: [3_000, 4_700, 9_000])
    func slow(milliseconds: Int) {
        #expect(run(63) { $0 + .milliseconds(milliseconds) }.end == .milliseconds(6 * milliseconds))
    }

    @Test("opens fully for a server whose calls take different times")
    func varying() {
        var count: Int = 0
        let result = run(1_000) { now in
            count += 1
            return now + .milliseconds(2_000 + count * 1_237 % 4_000)
        }
        #expect(result.timeouts == 0 && result.peak == CallWindow<Int>.sizeMax)
    }

    @Test("does not take the queue of other users for a slow server")
    func shared() throws {
        var pace = WebhookPace()
        var sizes: [Int] = []
        for duration: Duration in [.milliseconds(400), .seconds(4)] {
            var window = CallWindow<Int>()
            let begun: WindowCall? = window.begin(0, timeout: Self.timeout, goesFirst: false)
            window.recordResponse(to: try #require(begun), after: duration, &pace, isShared: true)
            sizes.append(window.size)
        }
        #expect(sizes == [2, 1])
    }

    @Test("opens fully for a server that handles calls concurrently", arguments: [1, 400, 2_000, 3_000, 9_000])
    func concurrent(milliseconds: Int) {
        #expect(run(1_000) { $0 + .milliseconds(milliseconds) }.peak == CallWindow<Int>.sizeMax)
    }

    @Test("repeats the calls that time out together")
    func stall() {
        var count = 0
        let result = run(1_000) { now in
            count += 1
            return now + ((200..<400).contains(count) && now < .seconds(5) ? .seconds(60) : .milliseconds(10))
        }
        #expect(result.timeouts > 1 && result.final == 0)
    }

    @Test("repeats a call that times out behind abandoned ones", arguments: [100, 250, 1_000, 3_000, 4_500])
    func slowdown(milliseconds: Int) {
        var count: Int = 0
        var free: Duration = .zero
        let result = run(700) { now in
            count += 1
            guard count > 400 else { return now + .milliseconds(10) }
            free = max(free, now) + .milliseconds(milliseconds)
            return free
        }
        #expect(result.timeouts > 0 && result.final == 0)
    }

    @Test("soon gives up on a fast server that begins to hang")
    func hang() {
        var count: Int = 0
        let result = run(700) { now in
            count += 1
            return now + (count > 400 ? .seconds(60) : .milliseconds(10))
        }
        #expect(result.final == 300 && result.end < Self.timeout * 15)
    }

    @Test("lets each of two calls that begin together wait for the other")
    func overtaken() throws {
        var window = CallWindow<Int>()
        var pace = WebhookPace()
        let begun: [WindowCall?] = (0..<3).map { window.begin($0, timeout: Self.timeout, goesFirst: false) }
        window.recordResponse(to: try #require(begun[0]), after: .seconds(6), &pace)
        let times: [Duration] = window.endCall().map { $0.call.queueTime(at: pace) }
        #expect(times == [Duration.seconds(12), Duration.seconds(12)])
    }

    @Test("does not wait for one timeout after the other once a lone call has failed")
    func down() {
        let result = run(300) { $0 + .seconds(60) }
        #expect(result.timeouts == 300 && result.final == 300 && result.peak > 100)
    }
}
