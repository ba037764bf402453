// Making room on one node for a pod of a node that is being emptied, by changing the targets of earlier moves.

extension ConsolidationPlanner {
    /// Largest number of nodes on which making room is tried for one pod.
    private static let attemptsMax = 4
    /// Those nodes are the best of at most so many on which room can be made.
    private static let optionsMax: Int = 32

    /// The pods that the plan has moved, and for which another target has the resources.
    func findLooseGuests() -> [(node: Int, pods: [PodEntry])] {
        var fits: [ResourceAmounts: [Int]] = [:]
        var found: [(node: Int, pods: [PodEntry])] = []
        for node in targets {
            let pods: [PodEntry] = tenants(of: node).filter {
                moveIndex[$0.number] != nil && hasRoom($0, except: node, &fits) && mayChangeTarget(of: $0)
            }
            if !pods.isEmpty { found.append((node, pods)) }
        }
        return found
    }

    /// Makes room for a pod by changing the targets of earlier moves, which takes no further eviction.
    ///
    /// - Returns: The node on which the pod fits now.
    mutating func rearrangeGuests(for pod: PodEntry, leaving source: Int) -> Int? {
        guard !looseGuests.isEmpty, !hopeless.contains(ObjectIdentifier(pod.podClass)) else { return nil }
        // Soft rules compare the pod's old node with its new one, so the other pods must stay where they are.
        guard pod.podClass.rules.preferred.isEmpty, pod.podClass.rules.preferredSpread.isEmpty else { return nil }
        var places = Candidates(nodes: looseGuests.map(\.node))
        keepPlaces(of: pod, &places)
        let allowed = Set(places.nodes)
        let candidates: [(node: Int, pods: [PodEntry])] = looseGuests.filter {
            $0.node != source && allowed.contains($0.node)
        }
        let node: Int? = makeRoom(for: pod, among: candidates, leaving: source)
        if node == nil { hopeless.insert(ObjectIdentifier(pod.podClass)) }
        return node
    }

    /// Whether a target other than `node` has the resources that a pod requests.
    ///
    /// - Parameter known: Up to two such targets for each request.
    private func hasRoom(_ pod: PodEntry, except node: Int, _ known: inout [ResourceAmounts: [Int]]) -> Bool {
        let requests: ResourceAmounts = pod.podClass.key.requests.exact
        if let nodes = known[requests] { return nodes.contains { $0 != node } }
        var nodes: [Int] = []
        for target in targets where engine.table.hasCapacity(NodeTrial(target), for: pod.podClass) {
            nodes.append(target)
            if nodes.count == 2 { break }
        }
        known[requests] = nodes
        return nodes.contains { $0 != node }
    }

    /// Moves the fewest of the candidates from one node in the trial, so that a pod fits there. Returns that node.
    ///
    /// - Parameter source: A node that gets none of them.
    private mutating func makeRoom(
        for pod: PodEntry, among candidates: [(node: Int, pods: [PodEntry])], leaving source: Int
    ) -> Int? {
        let cache: ClassCache = engine.evaluate(pod.podClass)
        var options: [(node: Int, pods: [PodEntry])] = []
        for (node, pods) in candidates {
            let present: [PodEntry] = pods.filter { if case .placed(node) = $0.state { true } else { false } }
            guard !present.isEmpty, let leaving = fewest(of: present, toLeave: node, for: pod, cache) else {
                continue
            }
            options.append((node, leaving))
            if options.count == Self.optionsMax || options.count(where: { $0.pods.count <= 1 }) == Self.attemptsMax {
                break
            }
        }
        options.sort { ($0.pods.count, $0.node) < ($1.pods.count, $1.node) }
        let before: [Int] = movesNeeded(with: pod, on: source)
        for (node, pods) in options.prefix(Self.attemptsMax) {
            let start: Int = trial.steps.count
            // The guests' moves do not count the lifted pod, so only all moves together show its workload's spread.
            if moveAway(pods, except: [node, source]), isFeasible(node, for: pod),
                zip(movesNeeded(with: pod, on: node), before).allSatisfy(<=)
            {
                return node
            }
            trial.undo(to: start, in: &engine)
        }
        return nil
    }

    /// The moves that each binding goal of a lifted pod would need if the pod were on a node.
    private mutating func movesNeeded(with pod: PodEntry, on node: Int) -> [Int] {
        let keepsSoftGoals: Bool = !limits.options.allows(.softRules)
        return spreadGoals.goals(of: pod.podClass, in: &engine).filter { $0.isRequired || keepsSoftGoals }.map { goal in
            var additions: SpreadGoal.Additions = goal.additions(in: &engine)
            return additions.movesNeeded(withPodOn: node)
        }
    }

    /// The pods without which another fits on their node, largest first; nil if it does not even fit without all.
    private func fewest(of pods: [PodEntry], toLeave node: Int, for pod: PodEntry, _ cache: ClassCache) -> [PodEntry]? {
        var without = NodeTrial(node)
        for other in pods { without.remove(other) }
        guard engine.failingTrial(without, for: pod, cache) == nil else { return nil }
        var leaving: [PodEntry] = []
        for other in largestFirst(pods, on: node).reversed() {
            without.restore(other)
            guard engine.failingTrial(without, for: pod, cache) != nil else { continue }
            without.remove(other)
            leaving.append(other)
        }
        return leaving.reversed()
    }

    private mutating func moveAway(_ pods: [PodEntry], except excluded: [Int]) -> Bool {
        for pod in pods {
            trial.lift(pod, in: &engine)
            guard let target = target(for: pod, except: excluded, by: .tightestFit) else { return false }
            trial.place(pod, on: target, in: &engine)
        }
        return true
    }

    private mutating func isFeasible(_ node: Int, for pod: PodEntry) -> Bool {
        !candidates(for: pod, among: [node]).nodes.isEmpty
    }
}
