@testable import Scheduler
@testable import SchedulerEngine
import Testing

@Suite("The work of a scheduling session")
struct SchedulingProgressTests {
    private func placement(_ number: Int) -> Placement {
        Placement(pod: PodName("default", "p\(number)"), uid: "u\(number)", node: "n1")
    }

    private func rejection(_ number: Int) -> Rejection {
        Rejection(pod: PodName("default", "p\(number)"), uid: "u\(number)", message: "no room")
    }

    private func described(_ work: [SchedulingProgress.Work]) -> [String] {
        work.map {
            switch $0 {
            case .bind(let placement): "bind \(placement.pod.name)"
            case .report(let rejection): "report \(rejection.pod.name)"
            case .wake(let time): "wake \(time.components.seconds)"
            default: "\($0)"
            }
        }
    }

    @Test("starts a binding beyond the limit when another one ends, and tells the engine the result")
    func bindings() throws {
        var progress = SchedulingProgress(profiles: [:])
        let limit = SchedulingProgress.bindingsMax
        let first = progress.work(for: EngineDriver.Output(placements: (0...limit).map(placement)))
        #expect(described(first) == (0..<limit).map { "bind p\($0)" })
        #expect(progress.work(for: EngineDriver.Output()).isEmpty)

        progress.apply(.bound(placement(3), succeeded: false), now: .zero)
        var input = EngineDriver.Input()
        progress.complete(&input, isListed: true, now: .zero)
        #expect(input.bindings.map(\.0) == [placement(3)] && input.bindings.map(\.1) == [false])
        #expect(input.placementsMax == 0)
        #expect(described(progress.work(for: EngineDriver.Output())) == ["bind p\(limit)"])
    }

    @Test("lets the engine place no pod before the lists have arrived")
    func unlisted() {
        var progress = SchedulingProgress(profiles: [:])
        var input = EngineDriver.Input()
        progress.complete(&input, isListed: false, now: .zero)
        #expect(input.placementsMax == nil)
    }

    @Test("drops a waiting rejection of a pod that is placed meanwhile")
    func revoked() {
        var progress = SchedulingProgress(profiles: [:])
        let limit = SchedulingProgress.reportsMax
        #expect(progress.work(for: EngineDriver.Output(rejections: (0...limit + 1).map(rejection))).count == limit)
        for number in 0..<2 { progress.apply(.reported(rejection(number).pod, succeeded: true), now: .zero) }
        let next = progress.work(for: EngineDriver.Output(placements: [placement(limit)]))
        #expect(described(next) == ["bind p\(limit)", "report p\(limit + 1)"])
    }

    @Test("withdraws the nomination of an outranked pod after it is written")
    func outranked() throws {
        var progress = SchedulingProgress(profiles: [:])
        var low = rejection(1)
        low.nominatedNode = "n1"
        #expect(described(progress.work(for: EngineDriver.Output(rejections: [low]))) == ["report p1"])
        var high = rejection(2)
        high.preemption = Preemption(
            preemptor: Preemption.Pod(name: high.pod, uid: high.uid), schedulerName: "", node: "n1", victims: [],
            outranked: [Preemption.Pod(name: low.pod, uid: low.uid)])
        #expect(!described(progress.work(for: EngineDriver.Output(rejections: [high]))).contains("report p1"))
        progress.apply(.reported(low.pod, succeeded: true), now: .zero)
        guard case .report(let report)? = progress.work(for: EngineDriver.Output()).first else {
            return #expect(Bool(false))
        }
        #expect(report.pod == low.pod && report.nominatedNode == "")
    }

    @Test("lets the engine decide again about a pod whose claim could not be deallocated")
    func deallocation() {
        var progress = SchedulingProgress(profiles: [:])
        let pod = Preemption.Pod(name: PodName("default", "p1"), uid: "u1")
        progress.apply(.deallocated(usedBy: pod, succeeded: false), now: .zero)
        for expected in [[pod], []] {
            var input = EngineDriver.Input()
            progress.complete(&input, isListed: true, now: .zero)
            #expect(input.failedDeallocations == expected)
        }
    }

    @Test("sets a timer only if no earlier one runs")
    func timers() {
        var progress = SchedulingProgress(profiles: [:])
        func wake(at seconds: Int) -> [String] {
            described(progress.work(for: EngineDriver.Output(wakeAt: .seconds(seconds))))
        }
        #expect([wake(at: 5), wake(at: 9), wake(at: 2)] == [["wake 5"], [], ["wake 2"]])
        progress.apply(.timer, now: .seconds(2))
        #expect(wake(at: 9) == ["wake 9"])
    }
}
