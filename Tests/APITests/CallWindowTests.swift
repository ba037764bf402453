import Testing

@testable import Registry

@Suite("The window for the calls to a webhook")
struct CallWindowTests {
    private static let timeout: Duration = WebhookSimulation.timeout

    private func run(_ count: Int, server: (Duration) -> Duration) -> WebhookSimulation.Result {
        var simulation = WebhookSimulation()
        return simulation.run(bulk: [count], server: server)
    }

    /// Responds to 400 calls at once, and then to one after the other.
    private func slowingDown(to milliseconds: Int, after stall: Duration = .zero) -> (Duration) -> Duration {
        var count: Int = 0
        var free: Duration = stall
        return { now in
            count += 1
            guard count > 400 else { return now + .milliseconds(10) }
            free = max(free, now) + .milliseconds(milliseconds)
            return free
        }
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
    func shared() {
        var pace = WebhookPace()
        var sizes: [Int] = []
        for duration: Duration in [.milliseconds(400), .seconds(4)] {
            var window = CallWindow<Int>()
            window.enqueue(0, timeout: Self.timeout, goesFirst: false)
            let call: WindowCall = window.beginCall()
            window.recordResponse(to: call, after: duration, &pace, isShared: true)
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

    @Test(
        "lets no call of any user time out when the server slows down",
        arguments: [100, 250, 1_000, 3_000, 4_500, 9_900],
        [[700], [500, 300, 5]])
    func slowdown(milliseconds: Int, counts: [Int]) {
        var simulation = WebhookSimulation()
        let result = simulation.run(bulk: counts, restAt: [.seconds(1)], server: slowingDown(to: milliseconds))
        #expect(result.timeouts == 0 && result.peak >= 128)
    }

    @Test("waits for the calls that have timed out during a stall", arguments: [100, 1_000, 4_500])
    func backlog(milliseconds: Int) {
        var simulation = WebhookSimulation()
        let result = simulation.run(
            bulk: [500, 200], restAt: [.seconds(1)], server: slowingDown(to: milliseconds, after: .seconds(12)))
        #expect(result.timeouts > 100 && result.final == 0)
    }

    @Test("lets no failure be final after a server that was down has begun to respond")
    func recovery() throws {
        var simulation = WebhookSimulation()
        let result = simulation.run(bulk: [2_000], server: slowingDown(to: 400, after: .seconds(65)))
        #expect(try #require(result.lastFinal) < .seconds(66))
    }

    @Test("gives up as soon on a server that responds late once and then hangs")
    func lateAndHanging() {
        var count: Int = 0
        let result = run(700) { now in
            count += 1
            return now + (count < 400 ? .milliseconds(10) : count == 400 ? .seconds(9) : .seconds(100_000))
        }
        #expect(result.final == 300 && result.end < Self.timeout * 15)
        #expect(result.openPeak <= ServerCalls<Int>.lingeringCountMax + CallWindow<Int>.sizeMax)
    }

    @Test("gives up only on the call that hangs among fast ones, after it has run alone")
    func oneHangs() {
        var simulation = WebhookSimulation()
        simulation.hangingOperation = 300
        let result = simulation.run(bulk: [5_000, 5_000]) { $0 + .milliseconds(10) }
        #expect(result.timeouts == 2 && result.final == 1 && result.end < Self.timeout * 3)
    }

    @Test("leaves a REST call alone while no window has a call")
    func rest() {
        var simulation = WebhookSimulation()
        let result = simulation.run(bulk: [], restAt: [.zero, .seconds(1)]) { $0 + .seconds(11) }
        #expect(result.timeouts == 2 && result.final == 2 && result.end == .seconds(11))
    }

    @Test("soon gives up on a fast server that begins to hang")
    func hang() {
        var count: Int = 0
        let result = run(700) { now in
            count += 1
            return now + (count > 400 ? .seconds(100_000) : .milliseconds(10))
        }
        #expect(result.final == 300 && result.end < Self.timeout * 15)
    }

    @Test("lets each of two calls that begin together wait for the other")
    func overtaken() {
        var ends: [Duration] = [.seconds(6), .seconds(18), .seconds(12)]
        #expect(run(3) { _ in ends.removeFirst() }.timeouts == 0)
    }

    @Test("does not wait for one timeout after the other once a lone call has failed")
    func down() {
        let result = run(300) { $0 + .seconds(100_000) }
        #expect(result.timeouts == 300 && result.final == 300 && result.peak > 100)
    }
}
