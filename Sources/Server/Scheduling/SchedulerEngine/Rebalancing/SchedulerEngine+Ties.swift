// Why the replacement of a drained pod could not start while the old pods run.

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
        guard pod.requiresNeighbor, let needed = requiredPods(of: pod, onlyOn: drained),
            !needed.contains(where: { $0.uid == pod.uid })
        else { return false }
        return needed.allSatisfy {
            $0.requiresNeighbor && requiredPods(of: $0, onlyOn: drained)?.contains { $0.uid == pod.uid } == true
        }
    }

    /// The pods that must all be gone before the replacement of any can start. Empty if this one can leave alone.
    public func podsLeavingTogether(with name: PodName, from drained: Set<String>) -> [PodDescription] {
        let all: [PodDescription] = group(of: name, drained) { $0.requiresNeighbor || mustLeaveDomain($0, drained) }
        // A zone may get a new node, and then its pods can leave one by one, as their budget asks.
        return budget(forbidding: all) == nil ? all : group(of: name, drained, isTied: \.requiresNeighbor)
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

    /// - Parameter isTied: Whether a pod's affinity keeps it on the drained nodes while the pods that it requires are there.
    private func group(of name: PodName, _ drained: Set<String>, isTied: (PodDescription) -> Bool) -> [PodDescription] {
        var group: [PodDescription] = pods[name].map { [$0.description] } ?? []
        var known: Set<PodName> = [name]
        var index: Int = 0
        while index < group.count {
            group += ties(of: group[index], drained, isTied).filter { known.insert($0.name).inserted }
            index += 1
        }
        return group.count > 1 ? group.sorted { $0.name.name < $1.name.name } : []
    }

    /// Whether the pod has an affinity within a domain, such as a zone, and only the nodes of other domains accept it.
    private func mustLeaveDomain(_ pod: PodDescription, _ drained: Set<String>) -> Bool {
        guard !pod.interPodRules.affinity.isEmpty, let own = pod.nodeName.flatMap({ node(named: $0) }) else {
            return false
        }
        let open: [Labels] = table.nodes.compactMap { $0?.description }.filter {
            !drained.contains($0.name) && pod.demand.status(of: $0, names: nil) == .feasible
        }.map(\.labels)
        return pod.interPodRules.affinity.contains { term in
            let values: [String] = open.compactMap { $0[term.topologyKey] }
            return !values.isEmpty && own.labels[term.topologyKey].map(values.contains) == false
        }
    }

    private func ties(of pod: PodDescription, _ drained: Set<String>, _ isTied: (PodDescription) -> Bool)
        -> [PodDescription]
    {
        let claims: Set<String> = Set(pod.mobility.singleNodeClaims)
        let sharing: [PodDescription] = pods(on: pod.nodeName ?? "").filter {
            !$0.isBeingDeleted && $0.name.namespace == pod.name.namespace
                && !claims.isDisjoint(with: $0.mobility.singleNodeClaims)
        }
        // A neighbor without such a rule can go first, and then attracts the others.
        guard isTied(pod), let needed = requiredPods(of: pod, onlyOn: drained),
            needed.contains(where: { $0.uid == pod.uid }),
            needed.allSatisfy(isTied)
        else { return sharing }
        return sharing + needed
    }

    /// The pods that its required affinity selects; nil if one runs on another node.
    private func requiredPods(of pod: PodDescription, onlyOn drained: Set<String>) -> [PodDescription]? {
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
