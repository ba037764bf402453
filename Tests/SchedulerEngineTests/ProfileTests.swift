import SchedulerEngine
import Testing

@Suite struct AProfile {
    private func node(_ name: String, zone: String = "a", milliCPU: SaturatingInt = 4000) -> NodeDescription {
        NodeDescription(
            name: name, labels: [NodeDescription.hostnameLabel: name, NodeDescription.zoneLabel: zone],
            allocatable: ResourceAmounts(milliCPU: milliCPU, memoryBytes: 8 << 30, pods: 10))
    }

    private func pod(_ name: String, scheduler: String, milliCPU: SaturatingInt = 1000, on node: String? = nil)
        -> PodDescription
    {
        PodDescription(
            name: PodName("default", name), uid: name, labels: ["app": "web"], nodeName: node, schedulerName: scheduler,
            requests: PodRequests(exact: ResourceAmounts(milliCPU: milliCPU, memoryBytes: 1 << 30)),
            owner: "web", isReplica: true)
    }

    /// Where a pod goes, or why it goes nowhere.
    private func outcome(
        _ profile: SchedulerProfile, _ nodes: [NodeDescription], _ pods: [PodDescription] = [],
        _ change: (inout PodDescription) -> Void = { _ in }
    ) -> String {
        var engine = SchedulerEngine(.init(profiles: ["mine": profile]))
        for node in nodes { engine.upsert(node) }
        for pod in pods { engine.upsert(pod, now: .zero) }
        var new = pod("new", scheduler: "mine")
        change(&new)
        engine.upsert(new, now: .zero)
        switch engine.next(now: .zero) {
        case .bind(let placement): return placement.node
        case .reject(let rejection): return rejection.message
        case .idle, .group: return "ignored"
        }
    }

    @Test func appliesToPodsThatNameIt() {
        #expect(outcome(SchedulerProfile(), [node("a")]) == "a")
        #expect(outcome(SchedulerProfile(), [node("a")]) { $0.schedulerName = "other" } == "ignored")
    }

    @Test func scoresResourcesByItsStrategy() {
        let nodes = [node("empty"), node("half")]
        let others = [pod("old", scheduler: "other", on: "half")]
        var profile = SchedulerProfile()
        #expect(outcome(profile, nodes, others) == "empty")
        profile.weights.podTopologySpread = 0
        profile.weights.resources.strategy = .mostAllocated
        #expect(outcome(profile, nodes, others) == "half")
        profile.weights.resources.strategy = .requestedToCapacityRatio([
            .init(utilization: 0, score: 100), .init(utilization: 100, score: 0),
        ])
        #expect(outcome(profile, nodes, others) == "empty")
    }

    @Test func addsAffinityAndSaysSo() {
        var profile = SchedulerProfile()
        profile.demand.required = [NodeSelectorTerm([LabelRequirement(NodeDescription.zoneLabel, .in, ["b"])])]
        #expect(outcome(profile, [node("a"), node("b", zone: "b")]) == "b")
        #expect(
            outcome(profile, [node("a")]).hasPrefix(
                "0/1 nodes are available: 1 node(s) didn't match scheduler-enforced node affinity."))
    }

    @Test func leavesOutFilters() {
        var profile = SchedulerProfile()
        let small = node("a", milliCPU: 100)
        #expect(outcome(profile, [small]).contains("1 Insufficient cpu"))
        profile.demand.unusedFilters = [.nodeResourcesFit]
        #expect(outcome(profile, [small]) == "a")
    }

    @Test func decidesWhichFiltersExplainARejection() {
        var profile = SchedulerProfile()
        func filters() -> [String]? {
            var engine = SchedulerEngine(.init(profiles: ["mine": profile]))
            var small = node("small", milliCPU: 100)
            small.taints = [Taint("dedicated", "db", .noSchedule)]
            engine.upsert(small)
            engine.upsert(pod("new", scheduler: "mine"), now: .zero)
            return engine.explain(PodName("default", "new"))?.nodes[0].obstacles.map { "\($0.filter): \($0.reason)" }
        }
        let resources = "NodeResourcesFit: Insufficient cpu"
        #expect(filters() == ["TaintToleration: node(s) had untolerated taint {dedicated: db}", resources])
        profile.demand.unusedFilters = [.taintToleration]
        #expect(filters() == [resources])
        profile.demand.required = [NodeSelectorTerm([LabelRequirement(NodeDescription.zoneLabel, .in, ["b"])])]
        #expect(filters() == ["NodeAffinity: node(s) didn't match scheduler-enforced node affinity", resources])
    }

    @Test func spreadsPodsWithoutConstraints() {
        var profile = SchedulerProfile()
        var constraint = SpreadConstraint(topologyKey: NodeDescription.zoneLabel, skewMax: 1, selector: nil)
        constraint.countsPeers = true
        profile.defaultSpread = .init(required: [constraint])
        let nodes = [node("a"), node("b", zone: "b", milliCPU: 100)]
        #expect(outcome(profile, nodes) == "a")
        #expect(
            outcome(profile, nodes, [pod("old", scheduler: "mine", on: "a")]).contains(
                "1 node(s) didn't match pod topology spread constraints"))
        // Pods without a controller or service have no peers.
        #expect(
            outcome(profile, nodes, [pod("old", scheduler: "mine", on: "a")]) {
                ($0.owner, $0.isReplica) = (nil, false)
            } == "a")
    }
}
