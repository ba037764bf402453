import Foundation
import SchedulerEngine

/// Where a pod may run and how good each node is, by Kubernetes' rules, in the plainest way: every question goes over
/// all nodes and pods again. The engine is compared with it.
struct ReferenceScheduler {
    var nodes: [NodeDescription] = []
    var volumes: [String: NodeVolumes] = [:]
    /// Pods with a node.
    var pods: [PodDescription] = []
    var namespaces: [String: Labels] = [:]
    /// Selectors by namespace.
    var services: [String: [Labels]] = [:]

    func pods(on node: NodeDescription) -> [PodDescription] { pods.filter { $0.nodeName == node.name } }

    // MARK: Filters

    func feasible(_ pod: PodDescription) -> [NodeDescription] { nodes.filter { fits(pod, $0) } }

    private func fits(_ pod: PodDescription, _ node: NodeDescription) -> Bool {
        isOpen(node, to: pod) && matchesAffinity(pod, node) && hasPorts(pod, node) && hasResources(pod, node)
            && hasVolumes(pod, node) && isSpread(pod, node) && isNearWanted(pod, node) && isFarFromUnwanted(pod, node)
            && isWelcome(pod, node)
    }

    private func tolerates(_ pod: PodDescription, _ taint: Taint) -> Bool {
        pod.demand.tolerations.contains { $0.tolerates(taint) }
    }

    private func isOpen(_ node: NodeDescription, to pod: PodDescription) -> Bool {
        let cordon = Taint("node.kubernetes.io/unschedulable", "", .noSchedule)
        if node.isUnschedulable, !tolerates(pod, cordon) { return false }
        return node.taints.filter { $0.effect != .preferNoSchedule }.allSatisfy { tolerates(pod, $0) }
    }

    private func matchesAffinity(_ pod: PodDescription, _ node: NodeDescription) -> Bool {
        pod.demand.nodeSelector.sorted.allSatisfy { node.labels[$0.key] == $0.value }
            && (pod.demand.required.map { terms in terms.contains { $0.matches(node) } } ?? true)
    }

    private func hasPorts(_ pod: PodDescription, _ node: NodeDescription) -> Bool {
        let taken = pods(on: node).flatMap(\.hostPorts)
        return !pod.hostPorts.contains { port in taken.contains { port.conflicts(with: $0) } }
    }

    private func hasResources(_ pod: PodDescription, _ node: NodeDescription) -> Bool {
        let others = pods(on: node).map(\.requests.exact)
        func fits(_ amount: (ResourceAmounts) -> SaturatingInt) -> Bool {
            let asked = amount(pod.requests.exact)
            return asked == 0 || others.map(amount).reduce(0, +) + asked <= amount(node.allocatable)
        }
        return SaturatingInt(others.count) < node.allocatable.pods && fits(\.milliCPU) && fits(\.memoryBytes)
            && fits { $0["example.com/gpu"] }
    }

    private func hasVolumes(_ pod: PodDescription, _ node: NodeDescription) -> Bool {
        let users = pods.filter { $0.name.namespace == pod.name.namespace }.flatMap(\.volumes.claims)
        if pod.volumes.exclusiveClaims.contains(where: users.contains) { return false }
        let used = Set(pods(on: node).flatMap(\.volumes.attached))
        let attached = used.union(volumes[node.name]?.attached ?? [])
        for (driver, limit) in volumes[node.name]?.limits ?? [:] {
            let new = pod.volumes.attached.filter { $0.driver == driver && !used.contains($0) }
            if !new.isEmpty, new.count + attached.filter({ $0.driver == driver }).count > limit { return false }
        }
        return true
    }

    // MARK: Spreading

    /// A selector without conditions counts no pod on a node, but the pod itself.
    private func count(_ selector: LabelSelector?, _ namespace: String, on node: NodeDescription) -> Int {
        guard let selector, !selector.requirements.isEmpty else { return 0 }
        return pods(on: node).count {
            !$0.isBeingDeleted && $0.name.namespace == namespace && selector.accepts($0.labels)
        }
    }

    private func isEligible(_ node: NodeDescription, _ constraint: SpreadConstraint, _ pod: PodDescription) -> Bool {
        if constraint.honorsNodeAffinity, !matchesAffinity(pod, node) { return false }
        return !constraint.honorsNodeTaints
            || node.taints.filter { $0.effect != .preferNoSchedule }.allSatisfy { tolerates(pod, $0) }
    }

    private func isSpread(_ pod: PodDescription, _ node: NodeDescription) -> Bool {
        let constraints = pod.interPodRules.spread
        let complete = nodes.filter { node in constraints.allSatisfy { node.labels[$0.topologyKey] != nil } }
        return constraints.allSatisfy { constraint in
            guard let domain = node.labels[constraint.topologyKey] else { return false }
            var pods: [String: Int] = [:]
            for other in complete where isEligible(other, constraint, pod) {
                pods[other.labels[constraint.topologyKey]!, default: 0] +=
                    count(constraint.selector, pod.name.namespace, on: other)
            }
            let isFew = pods.count < Int(constraint.domainsMin)
            let least = isFew ? 0 : pods.values.min() ?? 0
            let own = constraint.selector?.accepts(pod.labels) ?? false ? 1 : 0
            return (pods[domain] ?? 0) + own - least <= Int(constraint.skewMax)
        }
    }

    // MARK: Affinity

    private func selects(_ term: PodAffinityTerm, _ pod: PodDescription) -> Bool {
        let namespace = pod.name.namespace
        let isThere =
            term.namespaces.contains(namespace)
            || term.namespaceSelector?.accepts(namespaces[namespace] ?? [:]) ?? false
        return isThere && term.selector?.accepts(pod.labels) ?? false
    }

    private func node(of pod: PodDescription) -> NodeDescription? { nodes.first { $0.name == pod.nodeName } }

    private func areTogether(_ one: NodeDescription, _ other: NodeDescription, _ key: String) -> Bool {
        one.labels[key] != nil && one.labels[key] == other.labels[key]
    }

    private func isNearWanted(_ pod: PodDescription, _ node: NodeDescription) -> Bool {
        let terms = pod.interPodRules.affinity
        guard terms.allSatisfy({ node.labels[$0.topologyKey] != nil }) else { return false }
        let matching = pods.filter { other in terms.allSatisfy { selects($0, other) } }.compactMap(self.node)
        if terms.allSatisfy({ term in matching.contains { areTogether($0, node, term.topologyKey) } }) { return true }
        let isAnywhere = matching.contains { node in terms.contains { node.labels[$0.topologyKey] != nil } }
        return !isAnywhere && terms.allSatisfy { selects($0, pod) }
    }

    private func isFarFromUnwanted(_ pod: PodDescription, _ node: NodeDescription) -> Bool {
        pod.interPodRules.antiAffinity.allSatisfy { term in
            !pods.contains { other in
                selects(term, other) && self.node(of: other).map { areTogether($0, node, term.topologyKey) } ?? false
            }
        }
    }

    /// Whether the anti-affinity of pods on nodes allows the pod.
    private func isWelcome(_ pod: PodDescription, _ node: NodeDescription) -> Bool {
        !pods.contains { other in
            other.interPodRules.antiAffinity.contains { term in
                selects(term, pod) && self.node(of: other).map { areTogether($0, node, term.topologyKey) } ?? false
            }
        }
    }

    // MARK: Scores

    /// The sum of weighted scores of each feasible node.
    func scores(_ pod: PodDescription) -> [String: Int] {
        let feasible = feasible(pod)
        let parts: [(Int, [Int])] = [
            (1, feasible.map { leastAllocated(pod, $0) }), (1, feasible.map { balancedAllocation(pod, $0) }),
            (2, spreadScores(pod, feasible)), (2, affinityScores(pod, feasible)),
            (2, inProportion(feasible.map { node in preference(pod, node) })),
            (3, inProportion(feasible.map { node in avoided(pod, node) }).map { 100 - $0 }),
            (1, feasible.map { imageLocality(pod, $0) }),
        ]
        return Dictionary(
            uniqueKeysWithValues: feasible.enumerated().map { index, node in
                (node.name, parts.reduce(0) { $0 + $1.0 * $1.1[index] })
            })
    }

    private func inProportion(_ numbers: [Int]) -> [Int] {
        let most = numbers.max() ?? 0
        return numbers.map { most == 0 ? 0 : 100 * $0 / most }
    }

    private func preference(_ pod: PodDescription, _ node: NodeDescription) -> Int {
        pod.demand.preferred.filter { $0.term.matches(node) }.reduce(0) { $0 + Int($1.weight) }
    }

    private func avoided(_ pod: PodDescription, _ node: NodeDescription) -> Int {
        node.taints.count { $0.effect == .preferNoSchedule && !tolerates(pod, $0) }
    }

    private func imageLocality(_ pod: PodDescription, _ node: NodeDescription) -> Int {
        guard pod.images.containerCount > 0 else { return 0 }
        let sizes = pod.images.names.map { name -> Int in
            guard let image = node.images.first(where: { $0.name == name }) else { return 0 }
            let owners = nodes.count { $0.images.contains { $0.name == name } }
            return Int(Double(image.sizeBytes) * (Double(owners) / Double(nodes.count)))
        }
        let (least, most) = (23 << 20, (1000 << 20) * pod.images.containerCount)
        return 100 * (min(max(sizes.reduce(0, +), least), most) - least) / (most - least)
    }

    private func leastAllocated(_ pod: PodDescription, _ node: NodeDescription) -> Int {
        let all = pods(on: node) + [pod]
        func score(_ capacity: SaturatingInt, _ asked: (PodRequests) -> SaturatingInt) -> Int? {
            let sum = all.reduce(0) { $0 + asked($1.requests) }
            if capacity == 0 { return nil }
            return sum > capacity ? 0 : Int((capacity - sum) * 100 / capacity)
        }
        let scores = [
            score(node.allocatable.milliCPU, \.scoringMilliCPU),
            score(node.allocatable.memoryBytes, \.scoringMemoryBytes),
        ].compactMap { $0 }
        return scores.isEmpty ? 0 : scores.reduce(0, +) / scores.count
    }

    private func balancedAllocation(_ pod: PodDescription, _ node: NodeDescription) -> Int {
        let own = pod.requests.exact
        if own.milliCPU == 0, own.memoryBytes == 0 { return 0 }
        func balance(_ pods: [PodDescription]) -> Int {
            func fraction(_ capacity: SaturatingInt, _ amount: (ResourceAmounts) -> SaturatingInt) -> Double? {
                let sum = pods.reduce(0) { $0 + amount($1.requests.exact) }
                return capacity == 0 ? nil : min(1, Double(sum) / Double(capacity))
            }
            let fractions = [
                fraction(node.allocatable.milliCPU, \.milliCPU), fraction(node.allocatable.memoryBytes, \.memoryBytes),
            ].compactMap { $0 }
            let deviation = fractions.count == 2 ? abs((fractions[0] - fractions[1]) / 2) : 0
            return Int((1 - deviation) * 100)
        }
        let others = pods(on: node)
        return 50 + (50 + balance(others + [pod]) - balance(others)) / 2
    }

    private func spreadScores(_ pod: PodDescription, _ feasible: [NodeDescription]) -> [Int] {
        let rules = pod.interPodRules
        let isDefault = rules.spread.isEmpty && rules.preferredSpread.isEmpty
        var constraints = rules.preferredSpread
        var count = { (constraint: SpreadConstraint, node: NodeDescription) in
            self.count(constraint.selector, pod.name.namespace, on: node)
        }
        if isDefault {
            let labels = (services[pod.name.namespace] ?? []).filter { selector in
                selector.sorted.allSatisfy { pod.labels[$0.key] == $0.value }
            }.flatMap(\.sorted)
            if labels.isEmpty, !pod.isReplica { return feasible.map { _ in 0 } }
            let selector = LabelSelector(matching: Labels(labels.map { ($0.key, $0.value) }))
            constraints = [
                SpreadConstraint(topologyKey: "kubernetes.io/hostname", skewMax: 3, selector: selector),
                SpreadConstraint(topologyKey: "topology.kubernetes.io/zone", skewMax: 5, selector: selector),
            ]
            if pod.isReplica {
                // The pods of a controller match its selector.
                count = { _, node in
                    self.pods(on: node).count {
                        !$0.isBeingDeleted && $0.owner == pod.owner && $0.name.namespace == pod.name.namespace
                    }
                }
            }
        }
        if constraints.isEmpty { return feasible.map { _ in 0 } }
        func isComplete(_ node: NodeDescription) -> Bool {
            isDefault || constraints.allSatisfy { node.labels[$0.topologyKey] != nil }
        }
        let scored = feasible.filter(isComplete)
        var raw: [String: Int] = [:]
        for node in scored {
            var sum = 0.0
            for constraint in constraints {
                guard let domain = node.labels[constraint.topologyKey] else { continue }
                let isHost = constraint.topologyKey == "kubernetes.io/hostname"
                let domains = isHost ? scored.count : Set(scored.map { $0.labels[constraint.topologyKey] ?? "" }).count
                let members = nodes.filter {
                    $0.labels[constraint.topologyKey] == domain && isComplete($0) && isEligible($0, constraint, pod)
                }
                let pods = isHost ? count(constraint, node) : members.reduce(0) { $0 + count(constraint, $1) }
                sum += Double(pods) * log(Double(domains + 2)) + Double(constraint.skewMax - 1)
            }
            raw[node.name] = Int(sum.rounded(.toNearestOrAwayFromZero))
        }
        let (least, most) = (raw.values.min() ?? 0, raw.values.max() ?? 0)
        return feasible.map { node in
            guard let number = raw[node.name] else { return 0 }
            return most == 0 ? 100 : 100 * (most + least - number) / most
        }
    }

    private func affinityScores(_ pod: PodDescription, _ feasible: [NodeDescription]) -> [Int] {
        let raw = feasible.map { node in
            pods.reduce(0) { sum, other in
                guard let place = self.node(of: other) else { return sum }
                let wanted = pod.interPodRules.preferred.filter { selects($0.term, other) }
                let required = other.interPodRules.affinity.map { WeightedPodTerm(weight: 1, $0) }
                let wanting = (other.interPodRules.preferred + required).filter { selects($0.term, pod) }
                return (wanted + wanting).filter { areTogether(place, node, $0.term.topologyKey) }
                    .reduce(sum) { $0 + Int($1.weight) }
            }
        }
        let (least, most) = (raw.min() ?? 0, raw.max() ?? 0)
        return raw.map { most == least ? 0 : Int(100 * (Double($0 - least) / Double(most - least))) }
    }
}
