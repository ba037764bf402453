import SchedulerEngine
import SeededRandomness

/// A small cluster and a pod to be placed, made of one number. Labels, zones and amounts are few, so that rules meet.
struct RandomSituation {
    private var random: SeededRandom
    var reference = ReferenceScheduler()
    var pods: [PodDescription] = []

    init(seed: UInt64, nodesMin: Int = 1) {
        random = SeededRandom(seed: seed)
        let nodeCount = nodesMin + number(8)
        for number in 0..<nodeCount { addNode("node-\(number)") }
        for namespace in ["a", "b"] { reference.namespaces[namespace] = ["team": pick(["red", "blue"])] }
        if chance(3) { reference.services["a"] = [[pick(["app", "tier"]): pick(["x", "y"])]] }
        for number in 0..<number(16) {
            var pod = makePod("old-\(number)")
            pod.nodeName = "node-\(self.number(nodeCount))"
            pod.isBeingDeleted = chance(8)
            reference.pods.append(pod)
        }
        for number in 0..<3 { pods.append(makePod("new-\(number)")) }
    }

    private mutating func number(_ count: Int) -> Int { Int(random.next() % UInt64(count)) }
    private mutating func chance(_ count: Int) -> Bool { number(count) == 0 }
    private mutating func pick<Element>(_ elements: [Element]) -> Element { elements[number(elements.count)] }

    private mutating func addNode(_ name: String) {
        var labels = ["kubernetes.io/hostname": name]
        if !chance(6) { labels["topology.kubernetes.io/zone"] = pick(["z1", "z2", "z3"]) }
        if chance(2) { labels["disk"] = pick(["ssd", "hdd"]) }
        var amounts = ResourceAmounts(
            milliCPU: SaturatingInt(pick([1000, 2000, 4000])), memoryBytes: SaturatingInt(pick([2, 4, 8])) << 30,
            pods: SaturatingInt(pick([2, 10, 10])))
        if chance(4) { amounts["example.com/gpu"] = 2 }
        var taints: [Taint] = []
        if chance(4) { taints.append(Taint("dedicated", "db", pick([.noSchedule, .preferNoSchedule, .noExecute]))) }
        if chance(4) { taints.append(Taint("slow", "", .preferNoSchedule)) }
        let images = ["web:1", "db:latest"].filter { _ in chance(2) }
        var node = NodeDescription(
            name: name, labels: Labels(labels.map { ($0.key, $0.value) }), taints: taints,
            isUnschedulable: chance(10), allocatable: amounts)
        node.images = images.map { NodeImage($0, sizeBytes: $0 == "web:1" ? 300 << 20 : 900 << 20) }
        reference.nodes.append(node)
        if chance(2) {
            reference.volumes[name] = NodeVolumes(
                limits: ["csi": 1 + number(3)],
                attached: chance(3) ? [AttachedVolume(driver: "csi", handle: "v\(number(4))")] : [])
        }
    }

    private mutating func makePod(_ name: String) -> PodDescription {
        var requests = ResourceAmounts(
            milliCPU: SaturatingInt(pick([0, 100, 500, 1000])), memoryBytes: SaturatingInt(pick([0, 0, 1, 2])) << 30)
        if chance(8) { requests["example.com/gpu"] = 1 }
        var labels: [String: String] = [:]
        for key in ["app", "tier"] where !chance(3) { labels[key] = pick(["x", "y"]) }
        let isOwned = chance(2)
        var pod = PodDescription(
            name: PodName(pick(["a", "a", "b"]), name), uid: name, labels: Labels(labels.map { ($0.key, $0.value) }),
            demand: makeDemand(), requests: PodRequests(containers: [ContainerRequests(requests)]),
            hostPorts: chance(5) ? [HostPort(address: pick(["", "10.0.0.1"]), port: Int32(pick([80, 81])))] : [],
            owner: isOwned ? "rs\(number(2))" : nil, isReplica: isOwned && !chance(4), interPodRules: makeRules(),
            volumes: makeVolumes())
        if chance(3) { pod.images = PodImages([pick(["web:1", "db", "other"]), "db"], containerCount: 1 + number(2)) }
        return pod
    }

    private mutating func makeDemand() -> NodeDemand {
        var demand = NodeDemand()
        if chance(6) { demand.nodeSelector = ["disk": pick(["ssd", "hdd"])] }
        if chance(6) { demand.required = [term(), term()] }
        if chance(3) { demand.preferred = [PreferredTerm(weight: Int32(1 + number(100)), term())] }
        if chance(3) { demand.tolerations = [Toleration(key: pick(["dedicated", "slow", ""]), operator: .exists)] }
        return demand
    }

    private mutating func term() -> NodeSelectorTerm {
        switch number(3) {
        case 0: NodeSelectorTerm([LabelRequirement("disk", pick([.in, .notIn]), ["ssd"])])
        case 1: NodeSelectorTerm([LabelRequirement("disk", pick([.exists, .doesNotExist]))])
        default: NodeSelectorTerm([LabelRequirement("topology.kubernetes.io/zone", .in, ["z1", "z2"])])
        }
    }

    private mutating func makeVolumes() -> PodVolumes {
        guard chance(3) else { return PodVolumes() }
        let claims = ["claim-\(number(3))"]
        let volumes: Set<AttachedVolume> = [AttachedVolume(driver: "csi", handle: "v\(number(4))")]
        return PodVolumes(claims: claims, exclusiveClaims: chance(4) ? claims : [], attached: chance(2) ? volumes : [])
    }

    private mutating func makeRules() -> InterPodRules {
        var rules = InterPodRules()
        if chance(6) { rules.affinity = (0...number(2)).map { _ in podTerm() } }
        if chance(6) { rules.antiAffinity = (0...number(2)).map { _ in podTerm() } }
        if chance(4) { rules.spread = (0...number(2)).map { _ in constraint() } }
        if chance(6) { rules.preferredSpread = (0...number(2)).map { _ in constraint() } }
        if chance(4) {
            rules.preferred = (0...number(2)).map { _ in
                // The weight of anti-affinity is negative. The API refuses 0.
                let weight = Int32(number(200) - 100)
                return WeightedPodTerm(weight: weight < 0 ? weight : weight + 1, podTerm())
            }
        }
        return rules
    }

    private mutating func topologyKey() -> String {
        pick(["kubernetes.io/hostname", "topology.kubernetes.io/zone", "topology.kubernetes.io/zone", "disk"])
    }

    private mutating func selector() -> LabelSelector? {
        if chance(15) { return nil }
        if chance(15) { return LabelSelector([]) }
        let key = pick(["app", "tier"])
        return LabelSelector([
            chance(3)
                ? LabelRequirement(key, pick([.exists, .doesNotExist]))
                : LabelRequirement(key, .in, [pick(["x", "y"])])
        ])
    }

    private mutating func podTerm() -> PodAffinityTerm {
        PodAffinityTerm(
            topologyKey: topologyKey(), selector: selector(), namespaces: Set([pick(["a", "b"])]),
            namespaceSelector: chance(4) ? LabelSelector([LabelRequirement("team", .in, ["red"])]) : nil)
    }

    private mutating func constraint() -> SpreadConstraint {
        SpreadConstraint(
            topologyKey: topologyKey(), skewMax: Int32(1 + number(3)), selector: selector(),
            domainsMin: Int32(pick([1, 1, 1, 3])), honorsNodeAffinity: !chance(4), honorsNodeTaints: chance(4))
    }
}
