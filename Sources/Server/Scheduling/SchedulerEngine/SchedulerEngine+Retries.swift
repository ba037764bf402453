// Which unschedulable pods are retried after a change: those that may fit now, and those that may preempt others.

import ByteText

extension SchedulerEngine {
    /// Retries the pods for which an improved node may help. Retries all pods if the strategy has changed, because the
    /// previous one may have excluded nodes.
    mutating func retryAfterChanges(now: Duration) {
        if strategy.epoch != lastEpoch {
            lastEpoch = strategy.epoch
            adoptStrategy()
            for podClass in queue.waitingClasses { queue.retry(podClass, now: now, because: .forceActivate) }
        }
        while let name = reservations.changedRooms.popLast() {
            if let pod = pods[name] { queue.retry(pod, now: now) }
        }
        let areNodesChanged: Bool = table.descriptionChanges.position != nodesPosition
        nodesPosition = table.descriptionChanges.position
        if !table.improved.isEmpty {
            let nodes: [Int] = table.drainImproved()
            for podClass in queue.waitingClasses where mayFit(podClass, onAnyOf: nodes) {
                if podClass.isBlockedByPods {
                    podClass.mayBeUnblocked = true
                } else {
                    queue.retry(podClass, now: now, because: areNodesChanged ? .nodeUpdate : .assignedPodDelete)
                }
            }
            if !nominations.isEmpty {
                retryNominated(to: nodes.compactMap { table.nodes[$0]?.description.name }, now: now)
            }
        }
        if areNodesChanged { retryNominated(to: nominations.nodes.filter { table.indexByName[$0] == nil }, now: now) }
        retryBlocked(areNodesChanged, now: now)
    }

    /// Retries the pods that were blocked by other pods, or by missing ones, and now have a feasible node or victims.
    private mutating func retryBlocked(_ areNodesChanged: Bool, now: Duration) {
        guard !blockedClasses.isEmpty else { return }
        for podClass in blockedClasses where podClass.mayBeUnblocked || areNodesChanged {
            podClass.mayBeUnblocked = false
            guard !podClass.waiting.isEmpty else { continue }
            // Room that is made for one of them is reserved against the others.
            if evaluate(podClass).feasibleCount > 0 || podClass.waiting.contains(where: { hasRoomKept($0) }) {
                queue.retry(podClass, now: now, because: areNodesChanged ? .nodeUpdate : .assignedPodAdd)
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

    private func hasRoomKept(_ pod: PodEntry) -> Bool {
        pod.nominatedNode != nil || reservations.rooms[pod.description.name] != nil
    }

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

    /// Whether a node has room for a class, if need be without its less important pods.
    private func mayFit(_ podClass: PodClass, onAnyOf nodes: [Int]) -> Bool {
        let mayPreempt: Bool = outranksPods(podClass) && podClass.waiting.contains { $0.nominatedNode == nil }
        return nodes.contains { node in
            guard let description = table.nodes[node]?.description else { return false }
            var trial = NodeTrial(node)
            if mayPreempt {
                for pod in table.nodes[node]?.pods ?? [] where pod.description.priority < podClass.key.priority {
                    trial.remove(pod)
                }
            }
            return table.status(trial, for: podClass) == .feasible
                && podClass.key.demand.status(of: description, names: podClass.nodeNames) == .feasible
        }
    }
}
