import APIClient
import APIErrors
import Kubernetes
import SchedulerEngine

// Begins the moves that ``UnplacedPods`` decides on. They need no reservation.

extension Rebalancer {
    mutating func moveUnplacedPods() async {
        // The controllers whose other pods need not ask for their turns, and the namespaces in which a surge has just begun.
        var tried: Set<String> = []
        var surged: Set<String> = []
        var quotas: [String: Bool] = [:]
        for var move in progress.unplacedCandidates(now: now) {
            guard let pod = await ask({ [move] in LeavingPod(move, after: $0.departures($1), in: $0, $1) }) else {
                return
            }
            guard pod.isActive || progress.unplaced.ended.contains(move.uid) else { continue }
            let cause: MartletSchedulingV1.KeptNode? = progress.drain.cause(of: move.pod)
            let isBusy: Bool = progress.running.contains { $0.owner == pod.owner } || tried.contains(pod.owner)
            guard !isBusy, let decision = await decision(for: pod, cause) else { continue }
            move.surges = decision == .surge
            if progress.holdsBack(move, now: now) { continue }
            // A dry run does not see the quota that the replacement of an earlier surge is about to take.
            if move.surges, !surged.insert(move.pod.namespace).inserted {
                if quotas[move.pod.namespace] == nil {
                    quotas[move.pod.namespace] = await mayHaveQuota(move.pod.namespace)
                }
                if quotas[move.pod.namespace] == true { continue }
            }
            if pod.isServing { tried.insert(pod.owner) }
            if pod.isServing || pod.controller != nil, await !passesDryRun(move, of: pod.owner) { continue }
            _ = progress.begin([(move, .possible(owner: pod.owner, surges: move.surges))], now: now)
            guard case .eviction(let readyMin) = decision else {
                await detach(move)
                continue
            }
            let workload: OwnerDescription =
                pod.controller ?? OwnerDescription(replicas: progress.unplaced.replicas(of: pod))
            let turn: EvictionTurn = EvictionTurn(
                move: move, workload: workload, readyMin: readyMin,
                request: progress.request, now: now)
            await beginEviction(move, pod.isServing ? turn : nil)
        }
    }

    /// Without the permission to list quotas, the drain is only slower.
    private func mayHaveQuota(_ namespace: String) async -> Bool {
        do throws(APIError) {
            return try await !cluster.client.list(CoreV1.ResourceQuota.self, namespace: namespace).isEmpty
        } catch { return true }
    }

    /// Returns nil if the pod cannot leave now.
    private mutating func decision(for pod: LeavingPod, _ cause: MartletSchedulingV1.KeptNode?) async -> UnplacedPods
        .RemovalDecision?
    {
        let reason: KeptNode.Reason? = cause.flatMap { KeptNode.Reason(rawValue: $0.reason) }
        let isMoving: Bool = pod.hasOpenSurge || reason == .moving
        guard !isMoving, !progress.failures.skippedOwners.contains(pod.owner) else { return nil }
        let decision = progress.unplaced.decision(
            for: pod, cause?.explanation, accepted: progress.request.options.acceptedOutages)
        if case .refused(let message) = decision {
            progress.unplaced.note(delay: message, isLasting: true, of: pod.move)
            return nil
        }
        var isAwaited: Bool = progress.unplaced.holds(pod, wasComplete: reason != .workloadNotReady, now: now)
        if progress.request.isOverdue(pod.move, now: now), decision == .surge { return decision }
        var message: String = "to avoid downtime, it waits until \(pod.workload ?? "its workload") is fully ready"
        if case .needed(let reason) = decision {
            message = reason
            let isHopeless: Bool = !progress.unplaced.getsReplacements(pod.owner) && pod.servingElsewhere == 0
            if !isAwaited, !isHopeless { isAwaited = await awaitsReplacement(beside: pod) }
        } else if !isAwaited {
            return decision
        }
        progress.unplaced.note(delay: message, isLasting: !isAwaited, of: pod.move)
        if isAwaited { awaitedTurn = ("\(pod.workload ?? "a workload") is not fully ready", now) }
        return nil
    }

    func awaitsReplacement(beside pod: LeavingPod) async -> Bool {
        let owners: Set<String> = progress.unplaced.disrupted.union([pod.owner]).filter(
            progress.unplaced.getsReplacements)
        let seconds: Int = Int(ReplicaSetSurge.placementMax.components.seconds)
        return await ask { $0.hasStartingPod(of: owners, pendingSeconds: seconds, $1) } == true
    }

    mutating func passesDryRun(_ move: PodMove, of owner: String) async -> Bool {
        do throws(MoveRejection) {
            _ = try await cluster.dryRun(move, progress.terms(of: move))
            return true
        } catch {
            if !awaitsQuota(move, after: error.cause) {
                report(progress.reject(move, owner: owner, error.message, error.moveFailure, now: now))
            }
            return false
        }
    }
}

extension MartletSchedulingV1.KeptNode {
    /// nil if the plan only repeats what the command knows.
    var explanation: String? {
        [KeptNode.Reason.recentFailure, .outOfScope, .moving].map(\.rawValue).contains(reason) ? nil : message
    }
}
