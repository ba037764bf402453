import APIClient
import Kubernetes
import Testing
import Wire

@testable import Controllers

@Suite("A pod that a move has detached from its ReplicaSet")
struct AbandonedMovesTests {
    private func detached(lease: String, controller: String = "Deployment") -> DetachedPod? {
        let owner = MetaV1.OwnerReference {
            $0.kind = controller
            $0.controller = true
        }
        return DetachedPod(
            CoreV1.Pod {
                $0.metadata.uid = "pod"
                $0.metadata.labels = ["app": "web", DetachedPod.label: "command"]
                $0.metadata.annotations = [DetachedPod.annotation: "web-1 set 17", DetachedPod.leaseAnnotation: lease]
                $0.metadata.ownerReferences = [owner]
            })
    }

    @Test("returns only when its lease has stayed the same for long")
    func expiry() throws {
        let pod: DetachedPod = try #require(detached(lease: "run 1"))
        let renewed: DetachedPod = try #require(detached(lease: "run 2"))
        let starts: TimerTable.Starts = [AbandonedMoves.timer(of: pod): .zero]
        let early: Decision = AbandonedMoves.decide([pod], timers: starts, now: .seconds(29))
        #expect(early.writes.isEmpty && early.requeueAfter != nil)
        #expect(AbandonedMoves.decide([renewed], timers: starts, now: .seconds(30)).writes.isEmpty)
        #expect(AbandonedMoves.decide([pod], timers: starts, now: .seconds(30)).writes.count == 1)
        #expect(AbandonedMoves.decide([], timers: starts, now: .seconds(30)).requeueAfter == nil)
    }

    @Test("returns without the marks of the move")
    func returned() throws {
        let metadata: MetaV1.ObjectMeta = try #require(detached(lease: "run 1")).returned.metadata
        #expect(metadata.labels == ["app": "web"] && metadata.annotations.isEmpty)
        #expect(metadata.ownerReferences.map { [$0.kind, $0.name, $0.uid] } == [["ReplicaSet", "web-1", "set"]])
        #expect(detached(lease: "run 1", controller: "ReplicaSet") == nil)
    }
}
