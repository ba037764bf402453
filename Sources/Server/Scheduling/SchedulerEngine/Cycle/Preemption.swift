/// The removal of less important pods from a node, so that another pod fits there.
public struct Preemption: Equatable, Sendable {
    /// A pod by its name and UID.
    public struct Pod: Hashable, Sendable {
        public var name: PodName
        public var uid: String

        public init(name: PodName, uid: String) { (self.name, self.uid) = (name, uid) }

        init(_ entry: PodEntry) { (name, uid) = (entry.description.name, entry.description.uid) }
    }

    /// Why not all victims are being deleted.
    public enum Failure: Sendable {
        /// An extender has rejected the node or a victim.
        case vetoed
        case error
    }

    public var preemptor: Pod
    public var schedulerName: String
    public var node: String
    /// Pods to be deleted. Those that are terminating already are left out.
    public var victims: [Pod]
    /// Less important pods that were nominated to the node, and now need another one.
    public var outranked: [Pod]
}

/// A node, and the pods that would have to be removed from it.
struct PreemptionCandidate {
    var node: Int
    /// The most important first.
    var victims: [PodEntry]
    /// Number of victims whose removal violates a PodDisruptionBudget.
    var violations: Int

    /// Higher priority, then earlier start. A pod that has not started is the least important.
    static func isMoreImportant(_ one: PodEntry, _ other: PodEntry) -> Bool {
        let (first, second) = (one.description, other.description)
        if first.priority != second.priority { return first.priority > second.priority }
        let (start, otherStart) = (first.startedAtSeconds ?? .max, second.startedAtSeconds ?? .max)
        return start != otherStart ? start < otherStart : one.number < other.number
    }

    /// Whether removing its victims harms less, by Kubernetes' rules.
    func isBetter(than other: PreemptionCandidate) -> Bool {
        if violations != other.violations { return violations < other.violations }
        if highestPriority != other.highestPriority { return highestPriority < other.highestPriority }
        if prioritySum != other.prioritySum { return prioritySum < other.prioritySum }
        if victims.count != other.victims.count { return victims.count < other.victims.count }
        return startedAtSeconds > other.startedAtSeconds
    }

    private var highestPriority: Int32 { victims.first?.description.priority ?? 0 }

    /// Made positive, so that fewer pods are better even if their priorities are negative.
    private var prioritySum: Int64 {
        victims.reduce(0) { $0 + Int64($1.description.priority) + Int64(Int32.max) + 1 }
    }

    /// Of the most important victims, the one that started first.
    private var startedAtSeconds: Int64 { victims.first?.description.startedAtSeconds ?? .max }
}

/// Results of removing pods from single nodes for one class of pods. Those of nodes that change are discarded.
struct PreemptionDryRuns {
    enum Result {
        case possible(PreemptionCandidate)
        /// Removing pods does not help, for these reasons.
        case unresolvable([String])
    }

    private weak var podClass: PodClass?
    private var position: UInt64 = 0
    private var byNode: [Int: Result] = [:]

    /// Discards the results of changed nodes, and those of another class.
    mutating func synchronize(for podClass: PodClass, _ table: borrowing NodeTable) {
        if self.podClass === podClass, let changes = table.changes.positions(since: position) {
            for number in changes { byNode[table.changes[number]] = nil }
        } else {
            (self.podClass, byNode) = (podClass, [:])
        }
        position = table.changes.position
    }

    subscript(node: Int) -> Result? {
        get { byNode[node] }
        set { byNode[node] = newValue }
    }

    mutating func discard(_ node: Int) { byNode[node] = nil }
}

extension [DisruptionBudget] {
    /// Splits pods, the most important first, into those whose removal violates a budget, and the others.
    func split(_ pods: [PodEntry]) -> (protected: [PodEntry], others: [PodEntry]) {
        var allowed = map(\.disruptionsAllowed)
        var (protected, others): ([PodEntry], [PodEntry]) = ([], [])
        for pod in pods {
            var isViolation = false
            for (index, budget) in enumerated() where budget.covers(pod.description) {
                allowed[index] -= 1
                if allowed[index] < 0 { isViolation = true }
            }
            if isViolation { protected.append(pod) } else { others.append(pod) }
        }
        return (protected, others)
    }
}

// MARK: - The search

extension SchedulerEngine {
    /// At least this many candidates are compared, and a tenth of the nodes.
    static var preemptionCandidatesMin: Int { 100 }

    /// Finds the node on which removing less important pods harms least.
    ///
    /// - Parameter reasons: Receives why preemption doesn't help, if it doesn't.
    mutating func preemptionCandidate(
        for entry: PodEntry, _ cache: ClassCache, reasons: inout ReasonCounts
    ) -> PreemptionCandidate? {
        if !entry.vetoedNodes.isEmpty {
            var partial = ReasonCounts()
            if let other = leastHarmfulCandidate(for: entry, cache, reasons: &partial) { return other }
            // An extender may have changed its mind.
            entry.vetoedNodes = []
        }
        return leastHarmfulCandidate(for: entry, cache, reasons: &reasons)
    }

    private mutating func leastHarmfulCandidate(
        for entry: PodEntry, _ cache: ClassCache, reasons: inout ReasonCounts
    ) -> PreemptionCandidate? {
        let budgets = Array(budgets.values)
        let slotCount = table.slotCount
        let enough = max(Self.preemptionCandidatesMin, slotCount / 10)
        // Otherwise the result on a node depends on others.
        let isCached = cache.domainFilters == nil && entry.podClass.key.volumes.exclusiveClaims.isEmpty
        if isCached { preemptionDryRuns.synchronize(for: entry.podClass, table) }
        // There, the pod itself is nominated, and does not count.
        let ownNode = entry.nominatedNode.flatMap { table.indexByName[$0] }
        cache.hasStrategyFailed = false
        var best: PreemptionCandidate?
        var unresolvable: [[String]] = []
        var (count, isAnyHarmless) = (0, false)
        let vetoed: Set<Int> = Set(entry.vetoedNodes.compactMap { table.indexByName[$0] })
        // Begins elsewhere each time, so that not always the same nodes are compared.
        let start = slotCount == 0 ? 0 : Int(entry.number % UInt64(slotCount))
        for slot in start..<start + slotCount {
            let node = slot < slotCount ? slot : slot - slotCount
            guard isResolvable(node, for: entry.podClass, cache), !vetoed.contains(node) else { continue }
            let known = isCached && node != ownNode ? preemptionDryRuns[node] : nil
            var result = known ?? dryRunPreemption(on: node, for: entry, cache, budgets, asksStrategy: false)
            if isCached, known == nil, node != ownNode { preemptionDryRuns[node] = result }
            // Each call of the strategy has all nodes as its input, so it is asked only where its answer matters.
            var asksStrategy: Bool = cache.status(of: node) == .feasible
            if case .possible(let candidate) = result, best.map(candidate.isBetter) ?? true {
                asksStrategy = !strategyAccepts(NodeTrial(node, without: candidate.victims), for: entry, cache)
            }
            if asksStrategy { result = dryRunPreemption(on: node, for: entry, cache, budgets, asksStrategy: true) }
            guard !cache.hasStrategyFailed else { return nil }
            switch result {
            case .unresolvable(let reasons): unresolvable.append(reasons)
            case .possible(let candidate):
                if best.map(candidate.isBetter) ?? true { best = candidate }
                count += 1
                isAnyHarmless = isAnyHarmless || candidate.violations == 0
            }
            if count >= enough, isAnyHarmless { break }
        }
        if best == nil { for reason in unresolvable.joined() { reasons.add(reason) } }
        return best
    }

    /// Whether removing pods may help on a node that was rejected. If the engine's own filters accept it, the strategy has rejected it.
    func isResolvable(_ node: Int, for podClass: PodClass, _ cache: ClassCache) -> Bool {
        cache.isResolvable(node) || (cache.status(of: node) == .feasible && isFiltered(podClass))
    }

    private mutating func dryRunPreemption(
        on node: Int, for entry: PodEntry, _ cache: ClassCache, _ budgets: [DisruptionBudget], asksStrategy: Bool
    ) -> PreemptionDryRuns.Result {
        let priority = entry.description.priority
        let potential = (table.nodes[node]?.pods ?? []).filter { $0.description.priority < priority }
            .sorted(by: PreemptionCandidate.isMoreImportant)
        guard !potential.isEmpty else { return .unresolvable([RejectionText.noVictims]) }
        var trial = NodeTrial(node, without: potential)
        if let failing = failingTrial(trial, for: entry, cache) {
            let status = status(failing, for: entry.podClass, cache)
            return .unresolvable(table.reasons(for: status, failing, entry.podClass))
        }
        if asksStrategy, !strategyAccepts(trial, for: entry, cache) { return .unresolvable([RejectionText.narrowed]) }
        // Spares as many pods as possible: first those that a budget protects, then the most important.
        let (protected, others) = budgets.split(potential)
        var candidate = PreemptionCandidate(node: node, victims: [], violations: 0)
        for (index, victim) in (protected + others).enumerated() {
            trial.restore(victim)
            if failingTrial(trial, for: entry, cache) == nil {
                if !asksStrategy { continue }
                if strategyAccepts(trial, for: entry, cache) { continue }
            }
            trial.remove(victim)
            candidate.victims.append(victim)
            if index < protected.count { candidate.violations += 1 }
        }
        candidate.victims.sort(by: PreemptionCandidate.isMoreImportant)
        return candidate.victims.isEmpty ? .unresolvable([]) : .possible(candidate)
    }

    /// Returns the trial in which the pod does not fit on a node: with the pods that are there, or also with the more
    /// important ones that are nominated to it. nil if it fits in both.
    ///
    /// - Parameter cache: The up-to-date cache of the pod's class.
    func failingTrial(_ trial: NodeTrial, for entry: PodEntry, _ cache: ClassCache) -> NodeTrial? {
        let nominated = podsNominated(to: trial.node, for: entry)
        if !nominated.isEmpty {
            let withNominated: NodeTrial = trial.adding(nominated)
            if status(withNominated, for: entry.podClass, cache) != .feasible { return withNominated }
        }
        return status(trial, for: entry.podClass, cache) == .feasible ? nil : trial
    }

    /// The nominated pods that count on a node for another pod.
    func podsNominated(to node: Int, for entry: PodEntry) -> [PodEntry] {
        guard !nominations.isEmpty, let name = table.nodes[node]?.description.name else { return [] }
        return nominations.pods(on: name, from: entry.description.priority, except: entry)
    }

    func status(_ trial: NodeTrial, for podClass: PodClass, _ cache: ClassCache) -> FilterStatus {
        let ofPods = table.status(trial, for: podClass)
        if ofPods != .feasible { return ofPods }
        let ofNode = cache.demand.flatMap { FilterStatus(rawValue: $0.statuses[trial.node]) } ?? .absent
        if ofNode != .feasible { return ofNode }
        if let status = cache.domainFilters?.status(trial), status != .feasible { return status }
        if let devices = cache.devices?.status(of: trial.node, devices, table), devices != .feasible { return devices }
        guard !trial.added.isEmpty, let labels = table.nodes[trial.node]?.description.labels else { return .feasible }
        return trial.added.contains { interPod.excludes($0.description, podClass, from: labels) }
            ? .antiAffinityOfPods : .feasible
    }
}
