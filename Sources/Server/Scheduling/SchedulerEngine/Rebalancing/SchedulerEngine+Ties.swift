// Why the replacement of a drained pod could not start while the old pods run, even on a new node like theirs.

extension SchedulerEngine {
    /// Whether a pod's replacement needs one of these very nodes, by its name or by pods that need it in turn.
    public func isConfined(_ name: PodName, to drained: Set<String>, _ conditions: MoveConditions) -> Bool {
        guard let pod = pods[name]?.description, var fresh = pod.nodeName.flatMap({ node(named: $0) }) else {
            return false
        }
        fresh.name = ""
        fresh.labels = Labels(
            sorted: fresh.labels.sorted.map { $0.key == NodeDescription.hostnameLabel ? Label($0.key, "") : $0 })
        let demand: NodeDemand = pod.owner.flatMap { conditions.owners[$0]?.templateDemand } ?? pod.demand
        let others: [NodeDescription] = table.nodes.compactMap { $0?.description }.filter { !drained.contains($0.name) }
        guard (others + [fresh]).contains(where: demand.matchesAffinity) else { return true }
        // Only a pod that matches its own affinity may be the first on a node.
        guard let needed = requiredNeighbors(of: pod, onlyOn: drained), !needed.contains(where: { $0.uid == pod.uid })
        else { return false }
        return needed.allSatisfy { requiredNeighbors(of: $0, onlyOn: drained)?.contains { $0.uid == pod.uid } == true }
    }

    /// The pods that must all be gone before the replacement of any can start. Empty if this one can leave alone.
    public func podsLeavingTogether(with name: PodName, from drained: Set<String>) -> [PodDescription] {
        var group: [PodDescription] = pods[name].map { [$0.description] } ?? []
        var known: Set<PodName> = [name]
        var index: Int = 0
        while index < group.count {
            for other in ties(of: group[index], drained) where known.insert(other.name).inserted { group.append(other) }
            index += 1
        }
        return group.count > 1 ? group.sorted { $0.name.name < $1.name.name } : []
    }

    /// A disruption budget that does not allow the eviction of all these pods at once.
    public func budget(forbidding group: [PodDescription]) -> PodName? {
        budgets(delaying: group.map(\.name)).filter { $0.uids.count > 1 }.map(\.name).min { $0.name < $1.name }
    }

    /// The budgets that do not allow the eviction of all these pods at once, with the ready ones that each selects.
    public func budgets(delaying names: [PodName]) -> [(name: PodName, allowed: Int, uids: Set<String>)] {
        let ready: [PodDescription] = names.compactMap { pods[$0]?.description }.filter(\.mobility.isReady)
        return budgets.compactMap { name, budget in
            let uids: Set<String> = Set(ready.filter { budget.selects($0) }.map(\.uid))
            let allowed: Int = max(0, Int(budget.disruptionsAllowed))
            return uids.count > allowed ? (name, allowed, uids) : nil
        }
    }

    private func ties(of pod: PodDescription, _ drained: Set<String>) -> [PodDescription] {
        let claims: Set<String> = Set(pod.mobility.singleNodeClaims)
        let sharing: [PodDescription] = pods(on: pod.nodeName ?? "").filter {
            !$0.isBeingDeleted && $0.name.namespace == pod.name.namespace
                && !claims.isDisjoint(with: $0.mobility.singleNodeClaims)
        }
        // A neighbor without such a rule can go first, and then attracts the others.
        guard let needed = requiredNeighbors(of: pod, onlyOn: drained), needed.contains(where: { $0.uid == pod.uid }),
            needed.allSatisfy(\.requiresNeighbor)
        else { return sharing }
        return sharing + needed
    }

    /// The pods of which one must share its node; nil if it needs none, or one runs on another node.
    private func requiredNeighbors(of pod: PodDescription, onlyOn drained: Set<String>) -> [PodDescription]? {
        guard pod.requiresNeighbor else { return nil }
        let selections: [PodSelection] = pod.interPodRules.affinity.map { interPod.selection(of: $0) }
        var found: [PodDescription] = []
        for other in pods.values.lazy.map(\.description) where !other.isBeingDeleted {
            guard selections.allSatisfy({ $0.accepts(namespace: other.name.namespace, other.labels) }),
                let node = other.nodeName
            else { continue }
            guard drained.contains(node) else { return nil }
            found.append(other)
        }
        return found
    }
}

extension PodDescription {
    fileprivate var requiresNeighbor: Bool {
        interPodRules.affinity.contains { $0.topologyKey == NodeDescription.hostnameLabel }
    }
}
