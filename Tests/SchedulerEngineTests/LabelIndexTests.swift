import SeededRandomness
import Testing

@testable import SchedulerEngine

@Suite struct LabelIndexTests {
    @Test func findsTheServicesThatAScanFinds() {
        var random = SeededRandom(seed: Seeds.one(1))
        var index = InterPodIndex()
        var services: [String: Labels] = [:]
        for _ in 0..<500 {
            let (name, selector, labels) = ("\(random.below(8))", random.fewLabels(), random.fewLabels())
            services[name] = selector.isEmpty ? nil : selector
            index.update(service: name, in: "default", services[name])
            let expected = services.filter { LabelSelector(matching: $0.value).accepts(labels) }
            #expect(index.serviceSelectors.matching(labels, in: "default").map(\.name.name) == expected.keys.sorted())
        }
    }

    @Test func findsTheBudgetsThatAScanFinds() {
        var random = SeededRandom(seed: Seeds.one(1))
        var index = InterPodIndex()
        var budgets: [PodName: LabelSelector] = [:]
        for _ in 0..<2000 {
            let name = PodName(random.pick(["x", "y"]), "\(random.below(8))")
            let requirements = (0..<random.below(3)).map { _ in
                LabelRequirement(
                    random.pick(["a", "b"]), random.pick([.in, .in, .notIn, .exists, .doesNotExist]),
                    random.pick([["1"], ["2"], ["1", "2"]]))
            }
            budgets[name] = random.below(4) == 0 ? nil : LabelSelector(requirements)
            index.update(budget: name, budgets[name])
            let labels = random.fewLabels()
            let expected = budgets.filter { $0.key.namespace == "x" && $0.value.accepts(labels) }
                .sorted { $0.key.name < $1.key.name }
            let found = index.budgetSelectors.matching(labels, in: "x")
            #expect(found.map(\.name) == expected.map(\.key))
            #expect(found.map(\.selector) == expected.map(\.value))
        }
    }

    @Test func countsThePodsThatAScanCounts() {
        var random = SeededRandom(seed: Seeds.one(1))
        var engine = SchedulerEngine()
        engine.upsert(NodeDescription(name: "n", allocatable: ResourceAmounts(pods: 110)))
        // Only the labels that a rule reads are indexed.
        let term = PodAffinityTerm(
            topologyKey: "zone", selector: LabelSelector(matching: ["a": "1", "b": "1"]), namespaces: ["default"])
        var pods: [String: Labels] = [:]
        for _ in 0..<500 {
            let name = "\(random.below(12))"
            var pod = PodDescription(
                name: PodName("default", name), uid: name, requests: PodRequests(containers: []),
                interPodRules: InterPodRules(antiAffinity: [term]))
            (pod.labels, pod.nodeName) = (random.fewLabels(), "n")
            pods[name] = random.below(3) == 0 ? nil : pod.labels
            if pods[name] == nil { engine.remove(pod: pod.name) } else { engine.upsert(pod, now: .zero) }
            let selector = LabelSelector(matching: random.fewLabels())
            var counters = PodCounters()
            let found = Int(counters.counter(.spread(selector, namespace: "default"), engine.table).total)
            let expected = pods.values.count { selector.accepts($0) }
            #expect(found == expected)
        }
    }
}

extension SeededRandom {
    fileprivate mutating func fewLabels() -> Labels {
        Labels((0..<below(3)).map { _ in (key: pick(["a", "b"]), value: pick(["1", "2"])) })
    }
}
