import SeededRandomness
import Testing

@testable import SchedulerEngine

@Suite struct DemandCacheTests {
    @Test func agreesWithTheRulesForEachNode() {
        for seed in Seeds.of(1...40, short: 1...10) {
            var random = SeededRandom(seed: seed)
            var table = NodeTable()
            for _ in 0..<40 {
                for _ in 0..<8 { _ = table.upsert(random.node()) }
                _ = table.remove(random.nodeName())
                var pod = PodDescription(name: PodName("default", "a"), uid: "a", requests: PodRequests(containers: []))
                pod.demand = random.demand()
                var caches = DemandCaches()
                let cache = caches.current(
                    for: PodClass(PodClassKey(pod, RelevantLabels()), SchedulerProfile(), EvaluationCounter()), table)
                let nodes = table.nodes.map { $0?.description }
                let wrong = nodes.indices.filter { !cache.agrees(with: nodes[$0], at: $0, table) }
                #expect(wrong == [], "seed \(seed)")
            }
        }
    }
}

extension DemandCache {
    fileprivate func agrees(with node: NodeDescription?, at index: Int, _ table: borrowing NodeTable) -> Bool {
        guard let node else { return statuses[index] == FilterStatus.absent.rawValue && matchesAffinity?[index] != 1 }
        if let matchesAffinity, (matchesAffinity[index] == 1) != demand.matchesAffinity(of: node) { return false }
        guard preferences?[index] ?? 0 == demand.preference(for: node) else { return false }
        guard avoidedTaints?[index] ?? 0 == demand.avoidedTaintCount(of: node) else { return false }
        return statuses[index] == demand.status(of: node, names: demand.nodeNames, table).rawValue
    }
}

extension SeededRandom {
    private mutating func upTo<Element>(_ count: Int, _ make: (inout Self) -> Element) -> [Element] {
        (0..<below(count + 1)).map { _ in make(&self) }
    }

    private mutating func labelKey() -> String { pick(["a", "b", "c"]) }
    private mutating func labelValue() -> String { pick(["", "1", "2", "3"]) }
    fileprivate mutating func nodeName() -> String { "n\(below(90))" }

    fileprivate mutating func node() -> NodeDescription {
        NodeDescription(
            name: nodeName(), labels: Labels(upTo(4) { (key: $0.labelKey(), value: $0.labelValue()) }),
            taints: upTo(1) { Taint("a", "", $0.pick([.noSchedule, .preferNoSchedule])) },
            isUnschedulable: below(8) == 0, allocatable: ResourceAmounts(pods: 110), features: pick([[], ["new"]]))
    }

    private mutating func term() -> NodeSelectorTerm {
        let operators: [LabelRequirement.Operator] = [.in, .notIn, .exists, .doesNotExist, .greaterThan, .lessThan]
        var term = NodeSelectorTerm(
            upTo(2) { LabelRequirement($0.labelKey(), $0.pick(operators), $0.upTo(2) { $0.labelValue() }) })
        if below(3) == 0 {
            let name = nodeName()
            term.fields = [
                FieldRequirement(
                    pick(["metadata.name", "other"]), pick([.in, .notIn]), pick([[name], [name], [""], []]))
            ]
        }
        return term
    }

    fileprivate mutating func demand() -> NodeDemand {
        var demand = NodeDemand(preferred: upTo(3) { PreferredTerm(weight: $0.pick([1, 50]), $0.term()) })
        if below(3) == 0 { demand.nodeSelector = [labelKey(): labelValue()] }
        if below(2) == 0 { demand.required = upTo(2) { $0.term() } }
        if below(5) == 0 { demand.profile.required = [term()] }
        if below(5) == 0 { demand.profile.preferred = [PreferredTerm(weight: 7, term())] }
        if below(4) == 0 { demand.profile.unusedFilters = pick([[.nodeAffinity], [.taintToleration]]) }
        if below(8) == 0 { demand.domain = NodeDomain(key: labelKey(), value: pick([nil, "1"])) }
        if below(8) == 0 { demand.nodeName = nodeName() }
        if below(4) == 0 { demand.volumes = VolumeDemand(present: [[term()]]) }
        if below(4) == 0 { demand.features = ["new"] }
        return demand
    }
}
