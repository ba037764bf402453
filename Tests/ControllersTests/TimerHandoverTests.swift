import APIClient
import FakeAPI
import Kubernetes
import Logging
import Testing
import Wire

@testable import Controllers

@Suite("What a new leader knows of the past")
struct TimerHandoverTests {
    @Test("is never too early for a revision, and precise for recent ones")
    func revisions() {
        var time = ListeningTime(uptime: .zero)
        for second in 1...20_000 {
            time.record(ResourceVersion(UInt64(10 * second)), hasQuorum: true, uptime: .seconds(second))
        }
        for second in stride(from: 1, through: 20_000, by: 7) {
            let found = time.time(of: ResourceVersion(UInt64(10 * second - 3))) ?? .zero
            #expect(found >= .seconds(second) && (second < 19_000 || found == .seconds(second)))
        }
        #expect(time.time(of: ResourceVersion(200_001)) == nil)
    }

    @Test(
        "counts from the end of a loss of the quorum, but not from an election",
        arguments: [("+-+++++++-++++++-+", 0), ("++-----++", 7), ("+--+--+", 6)])
    func quorum(seconds: String, listeningSince: Int) {
        var time = ListeningTime(uptime: .zero)
        for (second, sign) in seconds.enumerated() {
            time.record(ResourceVersion(1), hasQuorum: sign == "+", uptime: .seconds(second + 1))
        }
        #expect(time.listeningSince == .seconds(listeningSince))
    }

    @Test("leaves out the brakes of version 0.3.0, and deletes their records")
    func brakes() async {
        struct Store: TimerStore {
            let writes: AsyncStream<[String: [UInt8]]>.Continuation

            func read() -> [TimerRecord] {
                ["job-controller.brakes/a/j", "job-controller.polls/a/j"].map {
                    TimerRecord(
                        name: $0, bytes: Array(#"{"engaged":9000,"next":-500}"#.utf8), revision: ResourceVersion(1))
                }
            }

            func write(_ changes: [String: [UInt8]]) { writes.yield(changes) }
        }
        let (writes, feed) = AsyncStream<[String: [UInt8]]>.makeStream()
        let time = ManualTime()
        let timers = Timers(
            TimerHandover(clock: ListeningClock(time), store: Store(writes: feed)), time: time,
            logger: Logger(label: "test"),
            failures: FailureLog(time: time))
        let task = Task { await timers.run() }
        #expect(await writes.first { _ in true } == ["job-controller.brakes/a/j": []])
        #expect(timers.table("job-controller.polls").all.count == 1)
        task.cancel()
        await task.value
    }

    @Test("includes an autoscaler's recommendations and changes")
    func autoscaler() {
        var history = ScalingHistory()
        for (second, replicas) in [(0, 9), (15, 9), (30, 4), (45, 2), (60, 2)] {
            history.recommend(replicas, now: .seconds(second), window: .seconds(300))
        }
        history.change(by: 3, now: .zero)
        let timers = history.timers()
        let now: Duration = .seconds(100)
        let restored = ScalingHistory(timers, now: now)
        #expect(restored.recommendations(within: .seconds(86), now: now) == [9, 4, 2])
        #expect(restored.recommendations(within: .seconds(85), now: now) == [4, 2])
        #expect([100, 101].map { restored.change(within: .seconds($0), now: now) } == [0, 3])
        #expect(restored.timers() == timers)
    }

    @Test("includes the last turn of a zone, whichever node is listed first")
    func zones() throws {
        func observed(_ timers: TimerTable.Starts, tainted: [String: Duration] = [:]) -> ZoneDisruption {
            var zones = ZoneDisruption(grace: .seconds(50))
            for name in ["lost", "also-lost", "a", "b", "c"] {
                _ = zones.observe(name, ZoneDisruption.Member(zone: "z", isReady: name.count == 1), now: .seconds(100))
            }
            zones.resume(timers, tainted: tainted, now: .seconds(100))
            return zones
        }
        var first = observed([:])
        #expect(first.permission(for: "lost", needsTaint: true, now: .seconds(100)) == .granted)
        var second = observed(try #require(first.timers(now: .seconds(100))))
        #expect(second.permission(for: "also-lost", needsTaint: true, now: .seconds(105)) == .withheld)
        #expect(second.admit(now: .seconds(110)) == ["also-lost"])
        var uninformed = observed([:], tainted: ["lost": .seconds(100)])
        #expect(uninformed.permission(for: "also-lost", needsTaint: true, now: .seconds(105)) == .withheld)
    }
}
