@testable import Scheduler
@testable import SchedulerEngine
import Testing

@Suite("Pods that wait to be told why they wait")
struct PendingWritesTests {
    private func name(_ pod: String) -> PodName { PodName("default", pod) }

    private func report(_ pod: String, _ message: String = "", nominating node: String? = nil) -> PodReport {
        PodReport(Rejection(pod: name(pod), uid: pod, message: message, nominatedNode: node))
    }

    private func begun(_ pending: inout PendingWrites<PodReport>) -> [String] {
        var all: [String] = []
        while let report = pending.begin() {
            all.append(
                "\(report.pod.name) \(report.rejection?.message ?? "")\(report.nominatedNode.map { " on \($0)" } ?? "")"
            )
        }
        return all
    }

    @Test("are told once, in order, the newest reason, unless they have found a node")
    func order() {
        var pending = PendingWrites<PodReport>(concurrencyMax: 2)
        for pod in ["a", "b", "c", "d"] { pending.add(report(pod, "old")) }
        pending.add(report("b", "new"))
        for pod in ["a", "c", "unknown"] { pending.revoke(name(pod)) }
        pending.add(report("c", "again"))
        #expect(begun(&pending) == ["b new", "c again"])
        pending.add(report("b", "later"))
        pending.end(name("c"), succeeded: true, now: .zero)
        #expect(begun(&pending) == ["d old"])
        pending.end(name("d"), succeeded: true, now: .zero)
        #expect(begun(&pending) == [], "the first write to b is in progress")
        pending.end(name("b"), succeeded: true, now: .zero)
        #expect(begun(&pending) == ["b later"])
    }

    @Test("are told again after a failure, with a growing pause, until they have found a node")
    func retries() throws {
        var pending = PendingWrites<PodReport>(concurrencyMax: 1)
        pending.add(report("a", "full"))
        var now = Duration.zero
        for pause in [2, 3, 5, 9, 11, 11] {
            #expect(begun(&pending) == ["a full"])
            pending.end(name("a"), succeeded: false, now: now)
            pending.advance(to: now)
            #expect(begun(&pending) == [])
            now += .seconds(pause)
            #expect(pending.deadline == now)
            pending.advance(to: now)
        }
        pending.revoke(name("a"))
        #expect(begun(&pending) == [])
        #expect(pending.deadline == nil)
    }

    @Test("keep a nomination that was not written when they get another reason")
    func nomination() {
        var pending = PendingWrites<PodReport>(concurrencyMax: 1)
        pending.add(report("a", "full", nominating: "n1"))
        #expect(begun(&pending) == ["a full on n1"])
        pending.end(name("a"), succeeded: false, now: .zero)
        pending.add(report("a", "waiting"))
        #expect(begun(&pending) == ["a waiting on n1"])
    }
}
