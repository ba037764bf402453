import APIClient
import APIErrors
import SchedulerEngine

// Evicts pods as `kubectl drain` does, but within the accepted downtime. See ``UnplacedPods/DirectEviction``.

extension Rebalancer {
    mutating func evictDirectly() async {
        let request: RebalanceRequest = progress.request
        for (move, why) in progress.unplaced.dueDirectly(request, now: now) {
            let open: RunningMove? = progress.running.first { $0.move.uid == move.uid }
            let set = open?.replicaSetSurge?.record.setUID
            guard open?.isWaitingSurge != false,
                let pod = await ask({ LeavingPod(move, detachedFrom: set, after: $0.departures($1), in: $0, $1) }),
                pod.isActive, let readyMin = await readyMin(toEvict: pod, why)
            else { continue }
            if why == .overdue, open == nil, await !passesDryRun(move, of: pod.owner) { continue }
            let workload: OwnerDescription =
                pod.controller ?? OwnerDescription(replicas: progress.unplaced.replicas(of: pod))
            let turn: EvictionTurn = EvictionTurn(
                move: move, workload: workload, readyMin: readyMin, request: request, now: now, directOwner: pod.owner)
            let result: EvictionResult = await evict(move, pod.isServing ? turn : nil)
            note(result, of: pod, why)
        }
    }

    /// How many other pods of its workload must be ready; nil if it has to wait.
    private mutating func readyMin(toEvict pod: LeavingPod, _ why: UnplacedPods.DirectEviction) async -> Int? {
        let accepted: Set<String> = progress.request.options.acceptedOutages ?? []
        var group: [LeavingPod] = []
        // The first eviction of a group strands a replacement unless the others follow.
        if case .together(let moves) = why {
            group = await ask { LeavingPod.all(moves, after: $0.departures($1), in: $0, $1) } ?? []
        }
        var readyMin: Int?
        for member in group + [pod] {
            switch progress.unplaced.decision(for: member, directly: why, accepted: accepted) {
            case .eviction(let count): readyMin = count
            case .surge: return nil
            case .needed(let message), .refused(let message):
                guard why != .overdue else { return nil }
                if why != .denied { progress.unplaced.note(delay: message, isLasting: false, of: pod.move) }
                if await awaitsReplacement(beside: member) { awaitedTurn = (message, now) }
                return nil
            }
        }
        return readyMin
    }

    private mutating func note(_ result: EvictionResult, of pod: LeavingPod, _ why: UnplacedPods.DirectEviction) {
        let move: PodMove = pod.move
        switch result {
        case .notInTurn: return
        case .evicted: report([.evicted(move)])
        case .unknown where why != .denied:
            return progress.unplaced.noteEviction(of: move, owner: pod.owner, isCertain: false, now: now)
        case .unknown: awaitedTurn = ("an operator may move pod \(move.pod), whose eviction was requested", now)
        case .rejected(let error):
            if error.isNotFound || error.isConflict { return }
            progress.unplaced.note(
                delay: "pod \(move.pod) cannot be evicted: \(error.message)", isLasting: false, of: move)
            if progress.terms(of: move).waits(after: error) { return }
            awaitedTurn = ("an operator may move pod \(move.pod), whose eviction was denied", now)
        }
        progress.unplaced.noteEviction(of: move, owner: pod.owner, isCertain: true, now: now)
    }
}
