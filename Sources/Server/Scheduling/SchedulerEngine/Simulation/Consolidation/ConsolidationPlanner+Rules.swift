// What a target must satisfy beyond the scheduler's filters.

extension ConsolidationPlanner {
    /// Nodes that pass through one rule after the other.
    struct Candidates {
        var nodes: [Int]
        /// The rule that has excluded the last node.
        var cause: KeptNode.Cause?

        mutating func exclude(_ cause: @autoclosure () -> KeptNode.Cause, where isExcluded: (Int) -> Bool) {
            guard !nodes.isEmpty else { return }
            nodes.removeAll(where: isExcluded)
            if nodes.isEmpty { self.cause = cause() }
        }
    }

    /// Those of `nodes` that a pod without a node may get.
    mutating func candidates(for pod: PodEntry, among nodes: [Int], except excluded: [Int] = []) -> Candidates {
        let cache: ClassCache = engine.evaluate(pod.podClass)
        guard cache.devices?.failure == nil, engine.narrow(pod.podClass, cache) else { return Candidates(nodes: []) }
        let feasible: Column<UInt8> = cache.feasible
        var found = Candidates(nodes: nodes.filter { feasible[$0] != 0 && !excluded.contains($0) })
        guard let origin = trial.origin(of: pod) else { return found }
        guard !acceptsAnyTarget else {
            keepToTemplate(of: pod, &found)
            return found
        }
        keepPlaces(of: pod, &found)
        keepGPUsUsable(pod, from: origin, &found)
        keepRoom(for: pod, &found)
        keepSoftRules(of: pod, from: origin, cache, &found)
        keepSpread(of: pod, from: origin, includingSoftGoals: !limits.options.allows(.softRules), &found)
        return found
    }

    private mutating func keepSoftRules(
        of pod: PodEntry, from origin: Int, _ cache: ClassCache, _ found: inout Candidates
    ) {
        guard !found.nodes.isEmpty, !limits.options.allows(.softRules) else { return }
        for score in engine.softRuleScores(pod.podClass, cache) {
            let cause = KeptNode.Cause(
                .softRule, pod: pod.description.name,
                "fits only on nodes that are worse for a soft rule (\(score.rule.name))",
                remedy: "remove the preference", or: .softRules)
            found.exclude(cause) { score.prefers(origin, to: $0) }
        }
    }

    /// No move makes work for a later plan that balances.
    mutating func keepSpread(of pod: PodEntry, from origin: Int, includingSoftGoals: Bool, _ found: inout Candidates) {
        for goal in spreadGoals.goals(of: pod.podClass, in: &engine)
        where !found.nodes.isEmpty && (goal.isRequired || includingSoftGoals) {
            var additions: SpreadGoal.Additions = goal.additions(in: &engine)
            let before: Int = additions.movesNeeded(withPodOn: origin)
            // The spread over nodes yields to all other goals.
            if goal.reason == .nodes, found.nodes.allSatisfy({ additions.movesNeeded(withPodOn: $0) > before }) {
                continue
            }
            let text = "fits only on nodes that would spread its workload less evenly over \(goal.domainsName)"
            found.exclude(.init(.skew, pod: pod.description.name, text)) {
                additions.movesNeeded(withPodOn: $0) > before
            }
        }
    }

    func keepRoom(for pod: PodEntry, _ found: inout Candidates) {
        keepHeadroom(for: pod, &found)
        keepBelowUsageLimit(pod, &found)
    }

    private func keepBelowUsageLimit(_ pod: PodEntry, _ found: inout Candidates) {
        if !facts.usage.unmeasuredNodes.isEmpty {
            found.exclude(.init(.usage, pod: pod.description.name, "fits only on nodes whose usage is not measured")) {
                !isMeasured($0)
            }
        }
        guard !facts.usage.isEmpty else { return }
        let percent: Int = limits.options.targetUsagePercentMax
        let own: UsedAmounts = trial.estimates.used(by: pod)
        let text = "fits only on nodes that would then use more than \(percent) % of their CPU or memory"
        found.exclude(.init(.usage, pod: pod.description.name, text)) { node in
            let load: UsedAmounts = share(trial.used[node] + own, of: node)
            return (0..<2).contains { own[$0] > 0 && load[$0] > Double(percent) / 100 }
        }
    }

    func isMeasured(_ node: Int) -> Bool { !facts.usage.unmeasuredNodes.contains(engine.nodeName(at: node) ?? "") }

    /// The fractions of a node's CPU and memory. Zero for what it does not offer.
    func share(_ amounts: UsedAmounts, of node: Int) -> UsedAmounts {
        let offered: UsedAmounts = engine.table.nodes[node]?.description.allocatable.cpuAndMemory ?? .zero
        return (amounts / offered).replacing(with: 0, where: offered .<= 0)
    }

    /// Applies the rules that moving other pods from a node cannot satisfy.
    mutating func keepPlaces(of pod: PodEntry, _ found: inout Candidates) {
        guard let origin = trial.origin(of: pod) else { return }
        let name: PodName = pod.description.name
        keepToTemplate(of: pod, &found)
        if let index = moveIndex[pod.number], let target = engine.table.indexByName[plan.moves[index].to] {
            for key in targetChanges.sharedLabels(for: pod, engine.interPod) {
                let topology: Topology = engine.interPod.topologies.current(key, engine.table)
                found.nodes.removeAll { topology.domain(of: $0) != topology.domain(of: target) }
            }
        }
        for topology in platforms {
            found.exclude(.init(.platform, pod: name, "fits only on nodes with another \(topology.key)")) {
                topology.domain(of: $0) != topology.domain(of: origin)
            }
        }
        let zones: Column<Int32> = engine.table.zoneOfNode
        for workload in trial.workloads(of: pod) {
            func cause(_ place: String, _ limit: Int) -> KeptNode.Cause {
                let share = "\(limit + 1) of its workload's \(workload.count) pods"
                return .init(.redundancy, pod: name, "fits only \(place) that would then have \(share)")
            }
            for (node, count) in workload.onNode where count >= workload.nodeMax {
                found.exclude(cause("on a node", workload.nodeMax)) { $0 == node }
            }
            for (zone, count) in workload.inZone where count >= workload.zoneMax {
                found.exclude(cause("in a zone", workload.zoneMax)) { zones[$0] == zone }
            }
        }
    }

    /// The replacement comes from the template, which may have changed since the pod was created.
    private func keepToTemplate(of pod: PodEntry, _ found: inout Candidates) {
        let own: NodeDemand = pod.description.demand
        guard let new = facts.owner(of: pod.description)?.templateDemand,
            new.nodeSelector != own.nodeSelector || new.required != own.required || new.nodeName != nil
        else { return }
        found.exclude(.init(.pinned, pod: pod.description.name, "fits only on nodes that its template excludes")) {
            guard let node = engine.table.nodes[$0]?.description else { return true }
            return !new.matchesAffinity(of: node) || new.nodeName ?? node.name != node.name
        }
    }

    /// A pod from a node without GPUs strands none. Without prices, it keeps no node with only idle GPUs in use either.
    private func keepGPUsUsable(_ pod: PodEntry, from origin: Int, _ found: inout Candidates) {
        func hasGPUs(_ node: Int, in amounts: AmountColumn) -> Bool {
            gpuRows.contains { amounts[$0 * engine.table.stride + node] > 0 }
        }
        guard !gpuRows.isEmpty, !hasGPUs(origin, in: engine.table.allocatable) else { return }
        found.exclude(.init(.idleGPUs, pod: pod.description.name, "fits only on nodes whose GPUs it would waste")) {
            node in
            guard hasGPUs(node, in: engine.table.allocatable) else { return false }
            if !hasPrices, !hasGPUs(node, in: engine.table.requested) { return true }
            return stranding.grows(on: node, with: pod, engine.table)
        }
    }

    private func keepHeadroom(for pod: PodEntry, _ found: inout Candidates) {
        let hasHeadroom: Bool = limits.options.headroomPercent > 0
        guard hasHeadroom || !facts.usage.isEmpty else { return }
        let size: SIMD2<Double> = trial.size(of: pod)
        let text: String = hasHeadroom ? "would leave too little headroom" : "does not fit by measured usage"
        found.exclude(.init(.headroom, pod: pod.description.name, "\(text) on any other node in use")) { node in
            size.x > room(NodeTable.cpuRow, node) || size.y > room(NodeTable.memoryRow, node)
        }
    }

    /// What moves may use of a node's resource; negative if its pods take more already.
    func room(_ row: Int, _ node: Int) -> Double {
        let free = Double(engine.table.free(row, node))
        guard row <= NodeTable.memoryRow else { return free }
        let offered = Double(engine.table.allocatable[row * engine.table.stride + node])
        return free - trial.excess[node][row] - offered * Double(limits.options.headroomPercent) / 100
    }
}

extension ComparedScore {
    fileprivate func prefers(_ node: Int, to other: Int) -> Bool {
        if numbers[node] == Self.ignored { return false }
        if numbers[other] == Self.ignored { return true }
        switch scale {
        case .moreIsBetter, .fullRange: return numbers[node] > numbers[other]
        case .lessIsBetter, .leastIsBest: return numbers[node] < numbers[other]
        }
    }
}
