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
        progress.apply(.reported, now: .zero)
        progress.apply(.reported, now: .zero)
        let next = progress.work(for: EngineDriver.Output(placements: [placement(limit)]))
        #expect(described(next) == ["bind p\(limit)", "report p\(limit + 1)"])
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
