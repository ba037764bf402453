import Foundation
import SchedulerEngine
import SeededRandomness
import Testing

/// The engine keeps counts and evaluates only what has changed; the reference asks everything anew.
@Suite struct TheEngineAndTheReference {
    static let seeds: [UInt64] = Seeds.of(1...200)

    @Test func agreeOnNodesAndScores() throws {
        for seed in Self.seeds {
            let situation = RandomSituation(seed: seed)
            var reference = situation.reference
            var engine = SchedulerEngine(.init(seed: seed))
            load(reference, into: &engine)
            for pod in situation.pods {
                engine.upsert(pod, now: .zero)
                let expected = reference.scores(pod)
                let feasible = engine.feasibleNodes(for: pod.name)
                try #require(feasible == Set(expected.keys), "seed \(seed), \(pod.name)")
                let scores = engine.scores(of: pod.name) ?? []
                for (node, parts) in scores {
                    let sum = parts.reduce(0) { $0 + $1.weight * $1.normalized }
                    try #require(sum == expected[node], "seed \(seed), \(pod.name) on \(node): \(parts)")
                }
                guard case .bind(let placement) = engine.next(now: .zero) else {
                    try #require(expected.isEmpty, "seed \(seed), \(pod.name)")
                    engine.remove(pod: pod.name)
                    continue
                }
                try #require(
                    expected[placement.node] == expected.values.max(), "seed \(seed), \(pod.name) on \(placement.node)")
                // The next pod finds a changed cluster, and caches that have to be brought up to date.
                var bound = pod
                bound.nodeName = placement.node
                reference.pods.append(bound)
            }
        }
    }

    /// Their class gets a ranking of its own after some of them.
    @Test func agreeOnManyEqualPodsInARow() throws {
        for seed in Self.seeds.prefix(max(1, Self.seeds.count / 25)) {
            let situation = RandomSituation(seed: seed, nodesMin: 80)
            var reference = situation.reference
            var engine = SchedulerEngine(.init(seed: seed))
            load(reference, into: &engine)
            var pod = try #require(situation.pods.first)
            for number in 0..<22 {
                (pod.name, pod.uid) = (PodName(pod.name.namespace, "equal-\(number)"), "equal-\(number)")
                engine.upsert(pod, now: .zero)
                let expected = reference.scores(pod)
                guard case .bind(let placement) = engine.next(now: .zero) else {
                    try #require(expected.isEmpty, "seed \(seed), \(pod.name)")
                    break
                }
                try #require(expected[placement.node] == expected.values.max(), "seed \(seed), \(pod.name)")
                var bound = pod
                bound.nodeName = placement.node
                reference.pods.append(bound)
            }
        }
    }

    /// The pods of a group were on nodes for a moment, also in the place of others.
    @Test func agreeAfterAGroupWasTakenBack() throws {
        for seed in Self.seeds {
            let situation = RandomSituation(seed: seed)
            let reference = situation.reference
            var engine = SchedulerEngine(.init(seed: seed, placesGroups: true))
            load(reference, into: &engine)
            let group = PodName(situation.pods[0].name.namespace, "group")
            var members = situation.pods.filter { $0.name.namespace == group.namespace }
            members.append(
                PodDescription(
                    name: PodName(group.namespace, "too-large"), uid: "too-large",
                    requests: PodRequests(exact: ResourceAmounts(milliCPU: 1 << 40))))
            for index in members.indices { (members[index].group, members[index].priority) = (group.name, 1_000_000) }
            engine.update(group: PodGroupDescription(uid: "", minCount: members.count), named: group, now: .zero)
            for pod in members { engine.upsert(pod, now: .zero) }
            guard case .group(let decision) = engine.next(now: .zero) else {
                Issue.record("seed \(seed): the group is not decided about")
                return
            }
            try #require(decision.placements.isEmpty && decision.rejections.count == members.count, "seed \(seed)")
            try #require(decision.rejections.allSatisfy { $0.preemption == nil }, "seed \(seed)")
            for pod in members { engine.remove(pod: pod.name) }
            for pod in situation.pods {
                engine.upsert(pod, now: .zero)
                let expected = reference.scores(pod)
                try #require(engine.feasibleNodes(for: pod.name) == Set(expected.keys), "seed \(seed), \(pod.name)")
                for (node, parts) in engine.scores(of: pod.name) ?? [] {
                    let sum = parts.reduce(0) { $0 + $1.weight * $1.normalized }
                    try #require(sum == expected[node], "seed \(seed), \(pod.name) on \(node): \(parts)")
                }
                engine.remove(pod: pod.name)
            }
        }
    }

    /// Pods come in the order in which a watch may show them: before or after their nodes.
    private func load(_ reference: ReferenceScheduler, into engine: inout SchedulerEngine) {
        for (name, labels) in reference.namespaces { engine.update(namespace: name, labels: labels) }
        for (namespace, selectors) in reference.services {
            for (number, selector) in selectors.enumerated() {
                engine.update(service: PodName(namespace, "service-\(number)"), selector: selector)
            }
        }
        for (index, pod) in reference.pods.enumerated() where index % 2 == 0 { engine.upsert(pod, now: .zero) }
        for node in reference.nodes { engine.upsert(node) }
        for (name, volumes) in reference.volumes { engine.update(volumes, ofNode: name) }
        for (index, pod) in reference.pods.enumerated() where index % 2 == 1 { engine.upsert(pod, now: .zero) }
    }
}
