// Restoring the spread of pods, and relieving overloaded nodes.
//
// No move of any plan raises the moves that a ``SpreadGoal`` needs, or takes a node near the usage limit. So balancing ends,
// and packing does not undo it. The exception is the goal over nodes, which comes last and yields to the others. It takes an
// empty node only for replicas that are piled higher than any plan piles them. So it does not undo packing.

extension ConsolidationPlanner {
    /// A node that stays overloaded loses only pods that use this fraction of it.
    private static let reliefMin: Double = 0.05
    /// A pod that may be the result of a move is not moved for its usage within this time.
    private static let restSeconds: Int64 = 3600

    private enum Problem {
        case skew(SpreadGoal, pods: [PodEntry], mayOpenNodes: Bool)
        case overload(node: Int)
    }

    private struct Finding {
        var problem: Problem
        var imbalance: Imbalance
        /// Why it remains.
        var cause: KeptNode.Cause?
        var hasMoves: Bool = false
    }

    mutating func balance() {
        targets = engine.table.nodes.indices.filter { acceptsMoves($0) }
        var findings: [Finding] = skews(.topologySpread) + skews(.zones) + overloads()
        repair(&findings)
        // Those moves have separated some replicas, and may have joined others.
        findings += skews(.nodes)
        repair(&findings)
        let skewed: Set<String> = Set(
            findings.filter { $0.imbalance.reason != .nodes && $0.cause != nil }.map(\.imbalance.subject))
        // Replicas may share a node for the sake of another goal, or as part of an imbalance that is listed already.
        findings.removeAll {
            $0.imbalance.reason == .nodes && !$0.hasMoves
                && ($0.cause?.reason == .skew || skewed.contains($0.imbalance.subject))
        }
        plan.imbalances = findings.map(\.imbalance)
    }

    private mutating func repair(_ findings: inout [Finding]) {
        var count: Int
        // One repair can make room for another.
        repeat {
            count = plan.moves.count
            for index in findings.indices {
                let before: Int = plan.moves.count
                findings[index].cause =
                    switch findings[index].problem {
                    case .skew(let goal, let pods, let mayOpenNodes): spread(pods, goal, mayOpenNodes: mayOpenNodes)
                    case .overload(let node): relieve(node)
                    }
                findings[index].imbalance.obstacle = findings[index].cause?.message
                if plan.moves.count > before { findings[index].hasMoves = true }
            }
        } while plan.moves.count > count
    }

    // MARK: Spread

    private mutating func skews(_ reason: Imbalance.Reason) -> [Finding] {
        var groups: [(goal: SpreadGoal, pods: [PodEntry])] = []
        var indices: [SpreadGoal.Identity: Int] = [:]
        for pod in nodesInUse.flatMap({ tenants(of: $0) }).sorted(by: { $0.number < $1.number }) {
            for goal in spreadGoals.goals(of: pod.podClass, in: &engine) where goal.reason == reason {
                let index: Int = indices[goal.identity] ?? groups.count
                indices[goal.identity] = index
                if index == groups.count { groups.append((goal, [])) }
                groups[index].pods.append(pod)
            }
        }
        var found: [Finding] = []
        for (goal, pods) in groups {
            // Spares most workloads the count over all nodes.
            if reason == .nodes, Set(pods.compactMap(\.replicaNode)).count == pods.count { continue }
            let counts: [Int] = goal.counts(in: &engine).sorted(by: >)
            guard goal.movesNeeded(counts) > 0, let most = counts.first, let least = counts.last else { continue }
            let numbers: String =
                counts.count <= 6 ? counts.map(String.init).joined(separator: "/") : "from \(least) to \(most) each"
            let rule: String = reason == .topologySpread ? ", and maxSkew is \(goal.identity.skewMax)" : ""
            let imbalance = Imbalance(
                reason: goal.reason, subject: pods[0].description.workloadTitle,
                message: "its pods are spread \(numbers) over \(goal.domainsName)\(rule)")
            let mayOpenNodes: Bool = reason != .nodes || most > Workload.podsOnNodeMax(of: pods.count)
            found.append(Finding(problem: .skew(goal, pods: pods, mayOpenNodes: mayOpenNodes), imbalance: imbalance))
        }
        return found
    }

    /// Returns why the pods stay skewed; nil if they do not.
    private mutating func spread(_ pods: [PodEntry], _ goal: SpreadGoal, mayOpenNodes: Bool) -> KeptNode.Cause? {
        var failed: [UInt64: KeptNode.Cause] = [:]
        while case let needed = goal.movesNeeded(goal.counts(in: &engine)), needed > 0 {
            let sources: [(pod: PodEntry, node: Int)] = mostCrowdedFirst(pods, goal)
            guard let (pod, node) = sources.first(where: { failed[$0.pod.number] == nil }) else {
                return sources.first.flatMap { failed[$0.pod.number] } ?? .init(.skew, "no pod can leave")
            }
            failed[pod.number] =
                obstacle(toMoving: pod, from: node)
                ?? move(pod, from: node, for: goal, below: needed, mayOpenNodes: mayOpenNodes)
            commit(balancing: goal.reason)
        }
        return nil
    }

    /// The pods whose domain has more than one pod above the least, by the pods in their domain and on their node.
    private mutating func mostCrowdedFirst(_ pods: [PodEntry], _ goal: SpreadGoal) -> [(pod: PodEntry, node: Int)] {
        let additions: SpreadGoal.Additions = goal.additions(in: &engine)
        let least: Int = goal.counts(in: &engine).min() ?? 0
        let counter: PodCounter = engine.counters.counter(goal.identity.pods, engine.table)
        var keyed: [(domain: Int, own: Int32, load: Double, pod: PodEntry, node: Int)] = []
        for pod in pods {
            guard case .placed(let node) = pod.state, let count = additions.pods(around: node), count > least + 1 else {
                continue
            }
            keyed.append((count, counter.count(on: node), share(trial.used[node], of: node).max(), pod, node))
        }
        return keyed.sorted {
            ($0.domain, $0.own, $0.load, $1.pod.number) > ($1.domain, $1.own, $1.load, $0.pod.number)
        }
        .map { ($0.pod, $0.node) }
    }

    /// Moves a pod in the trial to the emptiest domain, so that its goal needs fewer moves than before.
    private mutating func move(
        _ pod: PodEntry, from node: Int, for goal: SpreadGoal, below needed: Int, mayOpenNodes: Bool
    ) -> KeptNode.Cause? {
        let start: Int = trial.steps.count
        let name: PodName = pod.description.name
        trial.lift(pod, in: &engine)
        var additions: SpreadGoal.Additions = goal.additions(in: &engine)
        let useful: [Int] = targets.filter {
            additions.pods(around: $0) != nil && additions.movesNeeded(withPodOn: $0) < needed
        }
        var found: Candidates = candidates(for: pod, among: useful, except: [node])
        if goal.reason == .nodes { keepSpread(of: pod, from: node, includingSoftGoals: true, &found) }
        if !mayOpenNodes {
            let text = "would need an empty node, which only replicas with more than two thirds on one node get"
            found.exclude(.init(.noRoom, pod: name, text)) { !engine.isInUse($0) }
        }
        // An eviction cannot be undone. The scheduler must obey a required constraint, and otherwise chooses freely.
        if !goal.isRequired, !facts.surges(pod.description) {
            let choices: Set<Int> = choicesOfScheduler(for: pod)
            let doAllHelp: Bool = choices.isSubset(of: found.nodes)
            let text = "cannot surge, and after an eviction the scheduler may choose a node that does not help"
            found.exclude(.init(.noSurge, pod: name, text)) { !doAllHelp || !choices.contains($0) }
        }
        // A target that is good for the pod's other goals spares further moves.
        for other in [goal] + spreadGoals.goals(of: pod.podClass, in: &engine) {
            let additions: SpreadGoal.Additions = other.additions(in: &engine)
            let least: Int? = found.nodes.compactMap(additions.pods(around:)).min()
            if let least { found.nodes.removeAll { additions.pods(around: $0) != least } }
        }
        return place(pod, among: found, undoingTo: start, or: "fits on no node that would even out its workload")
    }

    /// The nodes with the highest score for a lifted pod, among all that pass the scheduler's filters.
    private mutating func choicesOfScheduler(for pod: PodEntry) -> Set<Int> {
        let cache: ClassCache = engine.evaluate(pod.podClass)
        guard engine.narrow(pod.podClass, cache) else { return [] }
        let feasible: [Int] = engine.table.nodes.indices.filter {
            engine.table.nodes[$0] != nil && cache.feasible[$0] != 0
        }
        guard feasible.count > 1, let scores = engine.totals(pod.podClass, cache) else { return Set(feasible) }
        let highest: Int32 = feasible.reduce(.min) { max($0, scores[$1]) }
        return Set(feasible.filter { scores[$0] == highest })
    }

    // MARK: Usage

    /// The busiest first.
    private func overloads() -> [Finding] {
        let nodes: [Int] = engine.table.nodes.indices.filter { node in
            isMeasured(node) && excess(trial.used[node], on: node) > 0
                && engine.table.nodes[node].map { limits.options.nodes.accepts($0.description.labels) } == true
        }
        return nodes.sorted { (overload(of: $0), $1) > (overload(of: $1), $0) }.map { node in
            let load: UsedAmounts = share(trial.used[node], of: node)
            let percent: Int = Int(min(100 * load.max(), 1e6).rounded())
            let imbalance = Imbalance(
                reason: .usage, subject: "Node \(engine.nodeName(at: node) ?? "")",
                message: "it uses \(percent) % of its \(load.x >= load.y ? "CPU" : "memory"), "
                    + "and the limit is \(limits.options.usagePercentMax) %")
            return Finding(problem: .overload(node: node), imbalance: imbalance)
        }
    }

    /// The excess that is expected to last.
    private func overload(of node: Int, without pod: PodEntry? = nil) -> Double {
        let relief: UsedAmounts = pod.flatMap { facts.usage.pods[$0.description.name] } ?? .zero
        return excess(trial.used[node] - trial.startUp.byNode[node] - relief, on: node)
    }

    /// The sum of the fractions of CPU and memory above the limit.
    private func excess(_ used: UsedAmounts, on node: Int) -> Double {
        // Sums of floating-point numbers must not take a node that is exactly at the limit above it.
        let limit: Double = Double(limits.options.usagePercentMax) / 100 + 1e-9
        return pointwiseMax(share(used, of: node) - limit, .zero).sum()
    }

    /// Returns why the node stays overloaded; nil if it does not.
    private mutating func relieve(_ node: Int) -> KeptNode.Cause? {
        var failed: Set<UInt64> = []
        var cause: KeptNode.Cause?
        var worthwhile: Int = 0
        while case let before = overload(of: node), before > 0 {
            guard let pod = bestRelief(of: node, except: failed) else { break }
            let reason: KeptNode.Cause? = obstacle(toMoving: pod, from: node) ?? rest(of: pod) ?? finality(of: pod)
            if let obstacle = reason ?? move(pod, off: node) {
                failed.insert(pod.number)
                cause = cause ?? obstacle
            } else if before - overload(of: node) >= Self.reliefMin {
                worthwhile = trial.steps.count
            }
        }
        let isRelieved: Bool = overload(of: node) == 0
        if !isRelieved { trial.undo(to: worthwhile, in: &engine) }
        commit(balancing: .usage)
        guard isRelieved else {
            return cause ?? .init(.usage, "what is left does not belong to measured pods that can move")
        }
        let isStarting: Bool = excess(trial.used[node], on: node) > 0
        return isStarting
            ? .init(.minAge, "the excess may be the start-up load of pods younger than five minutes") : nil
    }

    /// The smallest pod that suffices, or else the one that helps most.
    private func bestRelief(of node: Int, except failed: Set<UInt64>) -> PodEntry? {
        let before: Double = overload(of: node)
        let options: [(left: Double, size: Double, pod: PodEntry)] = tenants(of: node).filter {
            !failed.contains($0.number)
        }
        .map { (overload(of: node, without: $0), share(trial.estimates.used(by: $0), of: node).sum(), $0) }
        return options.filter { $0.left < before }
            .min { ($0.left, $0.size, $0.pod.number) < ($1.left, $1.size, $1.pod.number) }?.pod
    }

    /// A move that balances marks its replacement.
    private func rest(of entry: PodEntry) -> KeptNode.Cause? {
        let pod: PodDescription = entry.description
        if trial.startUp.pods.contains(entry.number) {
            return .init(.minAge, pod: pod.name, "is younger than five minutes")
        }
        guard pod.createdAtSeconds > facts.nowSeconds - Self.restSeconds else { return nil }
        return pod.replaces == nil ? nil : .init(.minAge, pod: pod.name, "was moved less than an hour ago")
    }

    /// The scheduler may know nothing of usage, and only a surge can be undone then.
    private func finality(of pod: PodEntry) -> KeptNode.Cause? {
        guard !facts.surges(pod.description) else { return nil }
        return .init(
            .noSurge, pod: pod.description.name, "cannot surge, so a move that does not help could not be undone")
    }

    private mutating func move(_ pod: PodEntry, off node: Int) -> KeptNode.Cause? {
        let start: Int = trial.steps.count
        trial.lift(pod, in: &engine)
        let found: Candidates = candidates(for: pod, among: targets, except: [node])
        return place(pod, among: found, undoingTo: start, or: "fits on no other node")
    }

    // MARK: Both

    private func obstacle(toMoving pod: PodEntry, from node: Int) -> KeptNode.Cause? {
        if let cause = ownAnchor(ofNode: node) ?? anchors.causes(of: pod).first { return cause }
        guard moveIndex[pod.number] == nil else {
            return .init(.receivesPods, pod: pod.description.name, "moves already")
        }
        let name: String? = engine.nodeName(at: node)
        let fromNode: Int = plan.moves.count { $0.from == name } + trial.steps.count
        let isAllowed: Bool = trial.steps.count < evictionsLeft && fromNode < limits.evictionsPerNodeMax
        return isAllowed ? nil : .init(.evictionLimit, "the limit on moves is reached")
    }

    /// Places a lifted pod, if possible on a node that is in use. Otherwise puts it back, and returns why.
    private mutating func place(_ pod: PodEntry, among found: Candidates, undoingTo start: Int, or text: String)
        -> KeptNode.Cause?
    {
        for node in found.nodes { isPreferred[node] = engine.isInUse(node) }
        var cause: KeptNode.Cause = found.cause ?? .init(.noRoom, pod: pod.description.name, text)
        if let target = best(of: found.nodes, for: pod, by: .strategy) {
            trial.place(pod, on: target, in: &engine)
            if survivesNodeLoss() { return nil }
            cause = .init(.nodeLoss, "after a move, the loss of a node would leave more pods pending")
        }
        trial.undo(to: start, in: &engine)
        return cause
    }
}
