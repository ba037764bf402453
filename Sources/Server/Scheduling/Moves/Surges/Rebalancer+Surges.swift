import APIClient
import APIErrors
import Kubernetes
import Scheduler
import SchedulerEngine
import Wire

// Executes what ``Surge`` decides. Every write names the version of the pod that the decision saw, so several processes
// may follow the same surge.

extension Rebalancer {
    /// Takes over the surges that an earlier process has left open. Returns false if they cannot be listed.
    mutating func adoptSurges() async -> Bool {
        let pods: [CoreV1.Pod]
        do throws(APIError) {
            pods = try await cluster.client.list(CoreV1.Pod.self, progress.request.mover.selection)
        } catch {
            cluster.warn("the open moves could not be listed: \(error.message)")
            return false
        }
        for var record in pods.compactMap(SurgeRecord.init(on:)) {
            record.move.isDrain = record.mover == .policy && cluster.markedNodes.leaving.contains(record.move.from)
            let surge: Surge = Surge(record, startedAt: now)
            progress.adopt(RunningMove(move: record.move, owner: record.setUID, startedAt: now, phase: .surging(surge)))
        }
        for record in pods.compactMap(ReplicaSetSurgeRecord.init(on:)) {
            let phase: RunningMove.Phase = .detached(ReplicaSetSurge(record, startedAt: now))
            progress.adopt(RunningMove(move: record.move, owner: record.setUID, startedAt: now, phase: phase))
        }
        return true
    }

    /// Whether a command still has to wait before it plans. A drain can work beside an active run, but a rebalancing
    /// needs a cluster without extra pods.
    func awaitsMoves(before settings: MoveSettings) -> Bool {
        needsAdoption
            || progress.running.contains { settings.drain == nil || $0.lease?.isInUseByOther(now: now) != true }
    }

    /// Creates the replacement of a move that has just been reserved.
    mutating func openSurge(_ move: PodMove) async {
        guard let uid = progress.running.first(where: { $0.move == move })?.owner,
            let (name, pods, isSurging) = await ask({ (engine, conditions) -> (String, [String], Bool) in
                guard let pod = engine.pod(named: move.pod) else { return ("", [], false) }
                let isSurging: Bool = engine.hasOpenSurge(pod, conditions.owners[uid])
                return (pod.mobility.ownerName, engine.podUIDs(ofOwner: uid, conditions), isSurging)
            })
        else { return progress.postpone(move, because: "the scheduler is stopping", now: now) }
        // The name of the replacement decides which process moves the ReplicaSet's pods.
        let replacement = SurgeRecord.replacementName(inSet: name, podUIDs: pods)
        let record = SurgeRecord(
            move: move, replacement: replacement, setName: name, setUID: uid, mover: progress.request.mover)
        let changed = "the workload of pod \(move.pod) has changed"
        var surge = Surge(record, startedAt: now)
        do throws(APIError) {
            guard !name.isEmpty, !isSurging else {
                return progress.postpone(move, because: changed, now: now)
            }
            let set = try await cluster.client.get(AppsV1.ReplicaSet.self, namespace: move.pod.namespace, name: name)
            guard set.metadata.uid == uid, set.metadata.generation == progress.ownerGeneration(of: move) else {
                return progress.postpone(move, because: changed, now: now)
            }
            _ = try await cluster.client.create(record.newPod(of: set, lease: surge.lease.renewal(now: now)))
        } catch {
            let message = "pod \(move.pod) cannot be replaced: \(error.message)"
            if error.isAlreadyExists || error.code == 429 || progress.awaitsQuota(move, after: error, now: now) {
                return progress.postpone(move, because: message, now: now)
            }
            if error.isRejection { return report(progress.abandon(move, message, .tryNextMethod, now: now)) }
            cluster.warn("it is not known whether pod \(move.pod) has a replacement: \(error.message)")
            surge.phase = .requested
        }
        progress.update(surge, now: now)
    }

    /// Reads the pods of each surge at intervals, and when the engine has seen a change.
    mutating func advanceSurges() async {
        let entries: [RunningMove] = progress.running.filter(\.move.surges)
        guard !entries.isEmpty,
            let found = await ask({ engine, conditions in
                entries.map {
                    engine.surroundings(of: $0.move, owner: $0.owner, replacement: $0.replacement ?? "", conditions)
                }
            })
        else { return }
        let interval: Duration = .seconds(1 + entries.count / Self.surgeReadsPerSecond)
        for (entry, surroundings) in zip(entries, found) {
            if let last = entry.lastRead, last.surroundings == surroundings, now - last.at < interval { continue }
            progress.note(RunningMove.Read(surroundings: surroundings, at: now), of: entry)
            if var surge = entry.surge {
                let end: RunningMove.Step? = await delaying(entry.move) { this throws(APIError) in
                    try await this.advance(&surge, surroundings)
                }
                progress.update(surge, now: now)
                if let end { report(progress.end(.surging(surge), with: end, now: now)) }
            } else if var replicaSetSurge = entry.replicaSetSurge {
                let end: RunningMove.Step? = await delaying(entry.move) { this throws(APIError) in
                    try await this.advance(&replicaSetSurge, surroundings)
                }
                progress.update(replicaSetSurge, now: now)
                if let end { report(progress.end(.detached(replicaSetSurge), with: end, now: now)) }
            }
        }
    }

    private static var surgeReadsPerSecond: Int { 32 }

    /// After an error, the next step decides again.
    private mutating func delaying(
        _ move: PodMove, _ body: (inout Self) async throws(APIError) -> RunningMove.Step?
    ) async -> RunningMove.Step? {
        do throws(APIError) { return try await body(&self) } catch {
            // These only mean that a pod has changed since it was read.
            if !error.isConflict, !error.isNotFound {
                cluster.warn("the move of pod \(move.pod) is delayed: \(error.message)")
            }
            return nil
        }
    }

    /// Why the old pod of a surge is still needed, given the labels that its replacement really has.
    func outageObstacle(to move: PodMove, replacedBy new: CoreV1.Pod) async -> SurgeObstacle? {
        let labels: Labels = cluster.describe(new).labels
        guard let lost = await ask({ $0.unacceptedOutage(by: move, replacement: labels, $1) }) else {
            return SurgeObstacle("the scheduler is stopping", then: .evictionDenied)
        }
        return lost.map { SurgeObstacle("its removal would cause downtime of \($0)", then: .evictionDenied) }
    }

    /// Returns the result if the surge is over.
    private func advance(
        _ surge: inout Surge, _ surroundings: SurgeSurroundings
    ) async throws(APIError) -> RunningMove.Step? {
        let record: SurgeRecord = surge.record
        // In this order, a handover is never seen without the mark that came before it.
        let new: CoreV1.Pod? = try await cluster.client.pod(named: record.replacementName)
        let old: CoreV1.Pod? = try await cluster.client.pod(named: record.move.pod)
        let observation = Surge.Observation(
            old: old, new: new, owner: cluster.owners?[record.setUID], surroundings: surroundings,
            isWanted: progress.terms(of: record.move).isWanted,
            probation: progress.request.probation(of: record.move, now: now),
            newUnchangedFor: new.map(cluster.timeUnchanged) ?? .zero)
        switch surge.step(observation, now: now) {
        case .wait: break
        case .end(let step): return step
        case .retire(let old, let new): try await retire(old, for: new, &surge)
        case .handOver(let old, let new):
            do throws(APIError) { try await handOver(new, marking: old, record) } catch {
                // Without the permission, the replacement would be an extra pod forever.
                guard error.code == 403 else { throw error }
                try await delete(new)
            }
        case .renew(let new): try await renew(new, &surge)
        case .delete(let pod): try await delete(pod)
        case .unmark(let pod): try await patch(pod, SurgeRecord.unmarking(pod))
        }
        return nil
    }

    private func renew(_ new: CoreV1.Pod, _ surge: inout Surge) async throws(APIError) {
        do throws(APIError) {
            try await patch(new, surge.record.renewal(of: new, lease: surge.lease.renewal(now: now)))
        } catch {
            guard error.isRejection, ![404, 409, 429].contains(error.code) else { throw error }
            let reason: String = "its replacement cannot be changed: \(error.message)"
            surge.phase = .undoing(result: .stays(surge.record.move, reason, .tryNextMethod))
        }
    }

    /// The ReplicaSet deletes the old pod, so a dry run of its eviction asks budgets and webhooks.
    private func retire(_ old: CoreV1.Pod, for new: CoreV1.Pod, _ surge: inout Surge) async throws(APIError) {
        let move: PodMove = surge.record.move
        surge.phase = await outageObstacle(to: move, replacedBy: new).map { .blocked($0) } ?? .proven
        guard surge.phase == .proven else { return }
        var refused: (text: String, moveFailure: MoveFailure) = ("it cannot be evicted", .evictionDenied)
        do throws(APIError) {
            do throws(APIError) { try await cluster.evict(move, isDryRun: true) } catch {
                guard error.code == 429, progress.terms(of: move).waitsForWebhooks else { throw error }
                // An operator may be waiting for a real request, as kubectl sends it.
                return try await cluster.evict(move, isDryRun: false)
            }
            refused = ("it or its replacement cannot be changed", .tryNextMethod)
            try await handOver(new, marking: old, surge.record)
        } catch {
            if error.isConflict || error.isNotFound { return }
            let reason = "\(refused.text): \(error.message)"
            let waits: Bool = error.code == 429 && progress.terms(of: move).waitsForWebhooks
            surge.phase = .blocked(SurgeObstacle(reason, then: waits ? nil : .tryNextMethod))
            guard error.isRejection else { throw error }
            if error.code != 429 { surge.phase = .undoing(result: .stays(move, reason, refused.moveFailure)) }
        }
    }

    private func handOver(_ new: CoreV1.Pod, marking old: CoreV1.Pod?, _ record: SurgeRecord) async throws(APIError) {
        if let old, !record.isRecorded(on: old) { try await patch(old, record.marking(old)) }
        do throws(APIError) { try await patch(new, record.handover(of: new, blocksOwnerDeletion: true)) } catch {
            guard error.code == 403 else { throw error }
            try await patch(new, record.handover(of: new, blocksOwnerDeletion: false))
        }
    }

    func patch(_ pod: CoreV1.Pod, _ patch: Patch) async throws(APIError) {
        _ = try await cluster.client.patch(ResourceAddress(of: pod.tree), patch, WriteOptions())
    }

    func delete(_ pod: CoreV1.Pod) async throws(APIError) {
        let options = DeleteOptions(
            uid: pod.metadata.uid, resourceVersion: ResourceVersion(pod.metadata.resourceVersion))
        _ = try await cluster.client.delete(ResourceAddress(of: pod.tree), options)
    }
}
