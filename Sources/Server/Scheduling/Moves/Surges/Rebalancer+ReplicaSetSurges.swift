import APIClient
import APIErrors
import Kubernetes
import Scheduler
import SchedulerEngine
import Wire

// Executes what ``ReplicaSetSurge`` decides. As for a ``Surge``, every patch names the version that the decision saw.

extension Rebalancer {
    /// Takes the pod of a move that has just begun from its ReplicaSet.
    mutating func detach(_ move: PodMove) async {
        var replicaSetSurge: ReplicaSetSurge?
        do throws(APIError) {
            guard let old = try await cluster.client.pod(named: move.pod), old.metadata.uid == move.uid,
                let set = try await cluster.client.replicaSet(of: old)
            else { return progress.postpone(move, because: "pod \(move.pod) has changed", now: now) }
            let pods: [CoreV1.Pod] = try await cluster.client.pods(of: set)
            let new: ReplicaSetSurge = ReplicaSetSurge(ReplicaSetSurgeRecord(move, of: set, pods: pods), startedAt: now)
            replicaSetSurge = new
            try await patch(old, new.record.detaching(old, from: set, lease: new.lease.renewal(now: now)))
        } catch {
            let message: String = "pod \(move.pod) cannot be detached from its ReplicaSet: \(error.message)"
            if error.isNotFound || error.isConflict {
                return progress.postpone(move, because: message, now: now)
            }
            if replicaSetSurge == nil || error.isRejection {
                let moveFailure: MoveFailure =
                    error.isRejection && error.code != 429 ? .tryNextMethod : .passing(.seconds(10))
                return report(progress.abandon(move, message, moveFailure, now: now))
            }
            cluster.warn("it is not known whether pod \(move.pod) was detached: \(error.message)")
            replicaSetSurge?.phase = .requested
        }
        if let replicaSetSurge { progress.update(replicaSetSurge, now: now) }
    }

    /// Returns the result if the move is over.
    mutating func advance(
        _ replicaSetSurge: inout ReplicaSetSurge, _ surroundings: SurgeSurroundings
    ) async throws(APIError) -> RunningMove.Step? {
        let record = replicaSetSurge.record
        let move: PodMove = record.move
        var pods: [CoreV1.Pod]?
        do throws(APIError) {
            let set = try await cluster.client.get(
                AppsV1.ReplicaSet.self, namespace: move.pod.namespace, name: record.setName)
            if set.metadata.uid == record.setUID { pods = try await cluster.client.pods(of: set) }
        } catch { guard error.isNotFound else { throw error } }
        let old: CoreV1.Pod? = try await cluster.client.pod(named: move.pod)
        let nodes: Set<String> = Set((pods ?? []).map(\.spec.nodeName))
        guard let failed = await ask({ engine, _ in nodes.filter { engine.node(named: $0)?.isHealthy == false } })
        else {
            return nil
        }
        let observation: ReplicaSetSurge.Observation = ReplicaSetSurge.Observation(
            old: old, pods: pods ?? [], failedNodes: failed, owner: cluster.owners?[record.setUID],
            isSourceHealthy: surroundings.isSourceHealthy, isWanted: progress.terms(of: move).isWanted,
            probation: progress.request.probation(of: move, now: now))
        switch replicaSetSurge.step(observation, now: now) {
        case .wait: break
        case .end(let step): return step
        case .evict(let new): await evict(for: new, &replicaSetSurge)
        case .renew(let old):
            try await patch(old, record.renewal(of: old, lease: replicaSetSurge.lease.renewal(now: now)))
        // The ReplicaSet would have taken the pod with it.
        case .giveBack(let old, _) where pods == nil: try await delete(old)
        case .giveBack(let old, let replacements): try await giveBack(old, discarding: replacements, record)
        }
        return nil
    }

    private mutating func evict(for new: CoreV1.Pod, _ replicaSetSurge: inout ReplicaSetSurge) async {
        let move = replicaSetSurge.record.move
        replicaSetSurge.phase = await outageObstacle(to: move, replacedBy: new).map { .blocked($0) } ?? .proven
        guard replicaSetSurge.phase == .proven else { return }
        switch await evict(move, nil) {
        case .evicted, .notInTurn: break
        case .unknown:
            replicaSetSurge.phase = .blocked(SurgeObstacle("its eviction gets no response", then: .evictionDenied))
        case .rejected(let error):
            if error.isNotFound || error.isConflict { return }
            let reason: String = "it cannot be evicted: \(error.message)"
            // An operator that has denied the eviction may remove the pod itself, so the replacement stays for now.
            let waits: Bool = error.code == 429 && progress.terms(of: move).waitsForWebhooks
            replicaSetSurge.phase = .blocked(SurgeObstacle(reason, then: waits ? nil : .evictionDenied))
        }
    }

    private func giveBack(
        _ old: CoreV1.Pod, discarding replacements: [CoreV1.Pod], _ record: ReplicaSetSurgeRecord
    ) async throws(APIError) {
        for new in replacements {
            do throws(APIError) { try await patch(new, record.discarding(new)) } catch {
                guard error.isRejection, ![409, 429].contains(error.code) else { throw error }
                if !error.isNotFound { cluster.warn("the ReplicaSet may keep pod \(new.name): \(error.message)") }
            }
        }
        do throws(APIError) { try await patch(old, record.returning(old, blocksOwnerDeletion: true)) } catch {
            guard error.code == 403 else { throw error }
            try await patch(old, record.returning(old, blocksOwnerDeletion: false))
        }
    }
}
