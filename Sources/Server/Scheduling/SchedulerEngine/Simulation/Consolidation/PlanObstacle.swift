/// One reason why the pods of a workload keep nodes in use. It has a remedy.
public struct PlanObstacle: Equatable, Sendable {
    /// `Deployment shop/web`
    public var workload: String
    /// That of one of the pods.
    public var cause: KeptNode.Cause
    /// Number of nodes that have this obstacle.
    public var nodes = 0
    /// Those that could be freed if only this obstacle were removed.
    public var soleNodes: [String] = []
}

extension ConsolidationPlanner {
    private struct Finding {
        var obstacle: PlanObstacle
        /// The nodes that have no other obstacle.
        var alone: [Int] = []
        /// The worth of its nodes, each divided among its obstacles.
        var share: Double = 0
        var saving: Double = 0
    }

    /// All obstacles on the nodes that stay, in descending order of what removing each would save.
    mutating func obstacles() -> [PlanObstacle] {
        updateTargets()
        var findings: [[String]: Finding] = [:]
        var stuck: Set<UInt64> = []
        for node in nodesInUse where ownAnchor(ofNode: node) == nil {
            let unplaced: [(pod: PodEntry, cause: KeptNode.Cause)] = ruleObstacles(on: node)
            stuck.formUnion(unplaced.map(\.pod.number))
            let causes: [(pod: PodEntry, cause: KeptNode.Cause)] = podAnchors(on: node) + unplaced
            var keys: Set<[String]> = []
            for (pod, cause) in causes {
                guard let remedy = cause.remedy else { continue }
                let key: [String] = [pod.description.workloadTitle, cause.reason.rawValue, remedy]
                guard keys.insert(key).inserted else { continue }
                findings[key, default: Finding(obstacle: PlanObstacle(workload: key[0], cause: cause))].obstacle
                    .nodes += 1
            }
            guard causes.allSatisfy({ $0.cause.remedy != nil }) else { continue }
            for key in keys {
                findings[key]?.share += worth(of: node) / Double(keys.count)
                if keys.count == 1 { findings[key]?.alone.append(node) }
            }
        }
        var ranked: [Finding] = findings.sorted { $0.key.lexicographicallyPrecedes($1.key) }.map(\.value)
        for index in ranked.indices {
            let freed: [Int] = freeable(of: ranked[index].alone, ignoring: stuck)
            ranked[index].obstacle.soleNodes = freed.compactMap { engine.nodeName(at: $0) }
            ranked[index].saving = freed.reduce(0) { $0 + worth(of: $1) }
        }
        return ranked.sorted { ($0.saving, $0.share) > ($1.saving, $1.share) }.map(\.obstacle)
    }

    private func worth(of node: Int) -> Double { hasPrices ? price(of: node) : 1 }

    /// The pods of a node that their own placement rules keep there, although the other nodes have room.
    private mutating func ruleObstacles(on node: Int) -> [(pod: PodEntry, cause: KeptNode.Cause)] {
        let pods: [PodEntry] = tenants(of: node).sorted { $0.number < $1.number }
        guard shortage(for: pods, from: node) == nil else { return [] }
        var found: [(pod: PodEntry, cause: KeptNode.Cause)] = []
        for pod in pods where hasPlacementRules(pod.podClass) {
            trial.lift(pod, in: &engine)
            let places: Candidates = candidates(for: pod, among: targets, except: [node])
            if places.nodes.isEmpty, let cause = rule(keeping: pod, on: node, places) { found.append((pod, cause)) }
            trial.undo(in: &engine)
        }
        return found.filter { $0.cause.remedy != nil }
    }

    private func hasPlacementRules(_ podClass: PodClass) -> Bool {
        podClass.rules != InterPodRules() || podClass.key.demand.hasPreferences
            || engine.table.nodesWithAvoidedTaint > 0
            || !engine.interPod.termsScoring(podClass).isEmpty
    }

    /// The nodes that could be emptied one after the other if their pods were free to move.
    ///
    /// - Parameter stuck: Numbers of the pods whose own rules are the obstacle.
    private mutating func freeable(of nodes: [Int], ignoring stuck: Set<UInt64>) -> [Int] {
        defer { trial.undo(in: &engine) }
        var freed: [Int] = []
        for node in nodes {
            let start: Int = trial.steps.count
            let isEmptied: Bool = largestFirst(tenants(of: node), on: node).allSatisfy { pod in
                trial.lift(pod, in: &engine)
                let excluded: [Int] = freed + [node]
                var target: Int? = target(for: pod, except: excluded, by: .tightestFit)
                if target == nil, stuck.contains(pod.number), pod.podClass.key.devices == nil {
                    let cache: ClassCache = engine.evaluate(pod.podClass)
                    var found = Candidates(
                        nodes: targets.filter { [.feasible, .spread].contains(cache.status(of: $0)) })
                    keepPlaces(of: pod, &found)
                    target = found.nodes.first { !excluded.contains($0) }
                }
                if let target { trial.place(pod, on: target, in: &engine) }
                return target != nil
            }
            if isEmptied { freed.append(node) } else { trial.undo(to: start, in: &engine) }
        }
        return freed
    }
}
