import CaseFiles
import Kubernetes
@testable import Moves
@testable import Scheduler
import SchedulerEngine
import Testing
import Wire

/// Each line of an example is an observation, and each expected line is the action for it:
///
///     SECOND [old=STATE,...] [new=STATE,...] [replicas=1] [others=0] [stopping]
///
/// A pod that is not named is gone. The probation is 30 seconds, and a new pod has 300 seconds to start.
@Suite struct SurgeExamples {
    private struct Moment {
        let words: [String]

        init(_ text: String) { words = text.split(separator: " ").map(String.init) }

        var now: Timestamp { .zero + .seconds(Int(words[0]) ?? 0) }
        var owner: OwnerDescription { OwnerDescription(replicas: number("replicas") ?? 1, canSurge: true) }
        var isWanted: Bool { !words.contains("stopping") }

        func values(_ key: String) -> [String]? {
            words.first { $0.hasPrefix("\(key)=") }?.dropFirst(key.count + 1).split(separator: ",").map(String.init)
        }

        func number(_ key: String) -> Int? { values(key)?.first.flatMap { Int($0) } }

        func pod(_ name: String, lease: String = "") -> CoreV1.Pod? {
            guard let states = values(name) else { return nil }
            var pod = CoreV1.Pod()
            pod.metadata.namespace = "default"
            pod.metadata.name = name
            pod.metadata.uid = name
            pod.metadata.annotations[MoveAnnotation.replaces] = "old"
            pod.spec.nodeName = states.contains("pending") ? "" : name == "old" ? "a" : "b"
            if !states.contains("extra"), !states.contains("detached") {
                pod.metadata.ownerReferences = [.replicaSet("web", uid: "web", blocksOwnerDeletion: true)]
            }
            if states.contains("ready") { pod.status.conditions.set("Ready", "True", reason: "", "", now: .zero) }
            if states.contains("restarted") {
                pod.status.containerStatuses = [CoreV1.ContainerStatus { $0.restartCount = 1 }]
            }
            if states.contains("marked") {
                pod.metadata.annotations["scheduling.martlet.dev/move"] = "old old a new b web web"
            }
            if states.contains("detached") {
                pod.metadata.labels[SurgeRecord.moverLabel] = "command"
                pod.metadata.annotations[MoveAnnotation.detached] = "web web 0 old"
                pod.metadata.annotations[SurgeLease.annotation] = states.contains("foreign") ? "other" : lease
            }
            return pod
        }
    }

    private func text(_ step: RunningMove.Step) -> String {
        switch step {
        case .complete(let replacement, let node, _): "complete: \(replacement) on \(node)"
        case .giveUp(let message, _): "give up: \(message)"
        case .fail(_, let message): "fail: \(message)"
        case .forget, .wait: "\(step)"
        }
    }

    @Test(arguments: try Case.load("surge")) func toATarget(_ example: Case) {
        let move = PodMove(pod: PodName("default", "old"), uid: "old", from: "a", to: "b")
        let record = SurgeRecord(move: move, replacement: "new", setName: "web", setUID: "web", mover: .policy)
        var surge = Surge(record, startedAt: .zero)
        let actions: [String] = example.given.map(Moment.init).map { line in
            var surroundings = SurgeSurroundings()
            surroundings.servingOthers = line.number("others") ?? 0
            surroundings.isOldPodActive = line.pod("old") != nil
            let seen = Surge.Observation(
                old: line.pod("old"), new: line.pod("new"), owner: line.owner, surroundings: surroundings,
                isWanted: line.isWanted, probation: .seconds(30))
            return switch surge.step(seen, now: line.now) {
            case .wait: "wait"
            case .retire: "retire old"
            case .handOver: "hand over new"
            case .renew: "renew"
            case .delete(let pod): "delete \(pod.metadata.name)"
            case .unmark(let pod): "unmark \(pod.metadata.name)"
            case .end(let step): text(step)
            }
        }
        #expect(actions == example.expected)
    }

    @Test(arguments: try Case.load("replica-set-surge")) func byTheReplicaSet(_ example: Case) throws {
        let record = try #require(Moment("0 old=detached").pod("old").flatMap(ReplicaSetSurgeRecord.init(on:)))
        var replicaSetSurge = ReplicaSetSurge(record, startedAt: .zero)
        let actions: [String] = example.given.map(Moment.init).map { line in
            let seen = ReplicaSetSurge.Observation(
                old: line.pod("old", lease: replicaSetSurge.lease.renewal(now: line.now)),
                pods: line.pod("new").map { [$0] } ?? [], failedNodes: [], owner: line.owner, isSourceHealthy: true,
                isWanted: line.isWanted, probation: .seconds(30))
            return switch replicaSetSurge.step(seen, now: line.now) {
            case .wait: "wait"
            case .evict: "evict old"
            case .renew: "renew"
            case .giveBack(_, let discarded): discarded.isEmpty ? "give back old" : "give back old, discard new"
            case .end(let step): text(step)
            }
        }
        #expect(actions == example.expected)
    }
}
