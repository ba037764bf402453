// Which unschedulable pods are retried after a change: those that may fit now, and those that may preempt others.

extension SchedulerEngine {
    /// Retries the pods for which an improved node may help. Retries all pods if the strategy has changed, because the
    /// previous one may have excluded nodes.
    mutating func retryAfterChanges(now: Duration) {
        if strategy.epoch != lastEpoch {
            lastEpoch = strategy.epoch
            adoptStrategy()
            for podClass in queue.waitingClasses { queue.retry(podClass, now: now, because: .forceActivate) }
        }
        let areNodesChanged: Bool = table.descriptionChanges.position != nodesPosition
        nodesPosition = table.descriptionChanges.position
        let nodes: [Int] = table.improved.isEmpty ? [] : table.drainImproved()
        if !nodes.isEmpty {
            for podClass in blockedClasses where !podClass.mayBeUnblocked {
                let mayPreempt: Bool = outranksPods(podClass) && podClass.waiting.contains { $0.nominatedNode == nil }
                podClass.mayBeUnblocked = nodes.contains {
                    fittingTrial(of: podClass, on: $0, mayPreempt: mayPreempt) != nil
                }
            }
            if !nominations.isEmpty {
                retryNominated(to: nodes.compactMap { table.nodes[$0]?.description.name }, now: now)
            }
        }
        offerRoom(on: nodes, because: areNodesChanged ? .nodeUpdate : .assignedPodDelete, now: now)
        if areNodesChanged { retryNominated(to: nominations.nodes.filter { table.indexByName[$0] == nil }, now: now) }
        retryBlocked(areNodesChanged, now: now)
    }

    /// Retries the pods that were blocked by other pods, or by missing ones, and now have a feasible node or victims.
    private mutating func retryBlocked(_ areNodesChanged: Bool, now: Duration) {
        guard !blockedClasses.isEmpty else { return }
        for podClass in blockedClasses where podClass.mayBeUnblocked || areNodesChanged {
            podClass.mayBeUnblocked = false
            guard !podClass.waiting.isEmpty else { continue }
            let event: QueueArrival.Event = areNodesChanged ? .nodeUpdate : .assignedPodAdd
            let feasibleCount: Int = evaluate(podClass).feasibleCount
            // Room that is made for one of them is reserved against the others.
            if !nominations.isEmpty, podClass.waiting.contains(where: { hasRoomKept($0) }) {
                queue.retry(podClass, now: now, because: event)
            } else if feasibleCount > 0 {
                retryOldest(feasibleCount, of: podClass, now: now, because: event)
            } else {
                podClass.mayHaveVictims = outranksPods(podClass)
            }
        }
        for podClass in blockedClasses where podClass.mayHaveVictims {
            // The search for victims looks at all nodes, so it seldom delays other pods.
            guard queue.activeCount == 0 || now >= podClass.nextVictimSearch else { continue }
            podClass.mayHaveVictims = false
            podClass.nextVictimSearch = now + SchedulingQueue.backoffFirst
            var reasons = ReasonCounts()
            if let entry = podClass.waiting.first,
                preemptionCandidate(for: entry, evaluate(podClass), reasons: &reasons) != nil
            {
                queue.retry(podClass, now: now, because: .assignedPodDelete)
            }
        }
        for podClass in blockedClasses where podClass.waiting.isEmpty {
            podClass.isBlockedByPods = false
        }
        blockedClasses.removeAll { !$0.isBlockedByPods }
    }

    /// Retries as many pods of a blocked class as it has nodes. Each that is placed has the class looked at again.
    private mutating func retryOldest(
        _ count: Int, of podClass: PodClass, now: Duration, because event: QueueArrival.Event
    ) {
        guard count <= Self.singleRetriesMax, !strategyOrders, !podClass.waiting.contains(where: { hasOwnReasons($0) })
        else { return queue.retry(podClass, now: now, because: event) }
        for _ in 0..<count {
            guard let oldest = podClass.waiting.min(by: { $0.number < $1.number }) else { return }
            queue.retry(oldest, now: now, because: event)
        }
    }

    private static var singleRetriesMax: Int { 16 }

    func hasRoomKept(_ pod: PodEntry) -> Bool { pod.nominatedNode != nil }

    /// Retries the pods that have nothing left to wait for on the nodes to which they are nominated.
    private mutating func retryNominated(to nodes: [String], now: Duration) {
        for entry in nodes.flatMap({ nominations.pods(on: $0, from: .min) }) where entry.description.group == nil {
            guard case .unschedulable = entry.state else { continue }
            if preemptionObstacle(entry, evaluate(entry.podClass)) == nil { queue.retry(entry, now: now) }
        }
    }

    func outranksPods(_ podClass: PodClass) -> Bool {
        podClass.key.mayPreempt && table.lowestPriority.map { $0 < podClass.key.priority } ?? false
    }
}
