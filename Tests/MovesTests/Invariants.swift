@testable import Moves
@testable import Scheduler
import SchedulerEngine
import Testing

extension RebalanceProgress {
    /// What holds between any two steps.
    func checkInvariants() {
        let moves = running.map(\.move)
        let waiting = consolidation.planned + drain.moves
        #expect(Set(moves.map(\.uid)).count == moves.count, "a pod has two moves")
        #expect(!running.contains { $0.phase == .reserved }, "a move has sent no request")
        #expect(running.allSatisfy { $0.move.surges == ($0.lease != nil) }, "a move is in a phase of the other way")
        #expect(running.allSatisfy { $0.move.hasTarget == ($0.replicaSetSurge == nil) }, "a move follows the wrong pod")
        #expect(!waiting.contains(where: moves.contains), "a move both waits and runs")
        #expect(consolidation.planned.allSatisfy { !$0.isDrain } && drain.moves.allSatisfy(\.isDrain))
        let evicted = running.filter { $0.surge == nil }.map(\.owner)
        #expect(Set(evicted).count == evicted.count, "a workload has lost two pods")
        #expect((1...Self.runningMax).contains(consolidation.concurrency) && evictions >= 0)
    }
}
