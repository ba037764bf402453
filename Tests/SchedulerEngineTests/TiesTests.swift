import Testing

@testable import SchedulerEngine

@Suite("Two pods on a1 that require each other's zone")
struct TiesTests {
    /// A node's zone is the first letter of its name.
    private func group(nodes: [String], cordoned: [String] = [], disruptionsAllowed: Int32 = 2) -> [String] {
        let selector = LabelSelector(matching: ["app": "web"])
        let term = PodAffinityTerm(topologyKey: NodeDescription.zoneLabel, selector: selector, namespaces: ["default"])
        var contents = ClusterContents()
        contents.nodes = nodes.map {
            NodeDescription(
                name: $0, labels: [NodeDescription.zoneLabel: String($0.prefix(1))],
                isUnschedulable: cordoned.contains($0), allocatable: ResourceAmounts(pods: 110))
        }
        contents.pods = ["one", "two"].map { name in
            var pod = PodDescription(
                name: PodName("default", name), uid: name, labels: ["app": "web"],
                requests: PodRequests(containers: []),
                owner: "web", interPodRules: InterPodRules(affinity: [term]))
            pod.nodeName = "a1"
            pod.mobility.isReady = true
            return pod
        }
        contents.budgets[PodName("default", "web")] = DisruptionBudget(
            namespace: "default", selector: selector, disruptionsAllowed: disruptionsAllowed)
        let simulation = PlacementSimulation(of: contents, strategy: BuiltInStrategy())
        return simulation.engine.podsLeavingTogether(with: PodName("default", "one"), from: ["a1"]).map(\.uid)
    }

    @Test func leaveTogetherIfOnlyAnotherZoneAcceptsThem() {
        #expect(group(nodes: ["a1", "b1"]) == ["one", "two"])
        #expect(group(nodes: ["a1", "a2", "b1"], cordoned: ["a2"]) == ["one", "two"])
    }

    @Test func leaveOneByOneOtherwise() {
        #expect(group(nodes: ["a1", "a2", "b1"]) == [])
        #expect(group(nodes: ["a1", "b1"], cordoned: ["b1"]) == [])
        #expect(group(nodes: ["a1", "b1"], disruptionsAllowed: 1) == [])
    }
}
