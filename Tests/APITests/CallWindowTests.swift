import Testing

@testable import Registry

@Suite("The window for the calls to a webhook")
struct CallWindowTests {
    private static let timeout: Duration = .seconds(10)

    /// Makes calls to a server, which returns when it responds to a call that arrives at a time.
    ///
    /// - Returns: The most concurrent calls, the number of timeouts, and how many of them were final.
    private func run(_ count: Int, server: (Duration) -> Duration) -> (peak: Int, timeouts: Int, final: Int) {
        var window = CallWindow<Int>()
        var running: [(call: WindowCall, start: Duration, end: Duration)] = []
        var (peak, timeouts, final) = (0, 0, 0)
        var now: Duration = .zero
        func start(_ call: WindowCall?) {
            if let call { running.append((call, now, min(server(now), now + Self.timeout))) }
            peak = max(peak, running.count)
        }
        for number in 0..<count { start(window.begin(number, timeout: Self.timeout, goesFirst: false)) }
        #expect(running.count == 1)
        while let next = running.indices.min(by: { running[$0].end < running[$1].end }) {
            let (call, began, end) = running.remove(at: next)
            now = end
            if end - began < Self.timeout {
                window.recordResponse(to: call, after: end - began)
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
        return (peak, timeouts, final)
    }

    @Test("lets no call time out at a server with one thread", arguments: [1, 20, 400, 2_000, 4_900, 9_000])
    func serial(milliseconds: Int) {
        var free: Duration = .zero
        let result = run(1_000) { now in
            free = max(free, now) + .milliseconds(milliseconds)
            return free
        }
        #expect(result.timeouts == 0)
    }

    @Test("opens fully for a server that handles calls concurrently", arguments: [1, 400, 2_000])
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

    @Test("does not wait for one timeout after the other once a lone call has failed")
    func down() {
        let result = run(300) { $0 + .seconds(60) }
        #expect(result.timeouts == 300 && result.final == 300 && result.peak > 100)
    }
}
