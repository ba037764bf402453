import SchedulerEngine
import SeededRandomness

/// The pods that a run schedules on a cluster where 600 Deployments already have pods.
enum Workload: CaseIterable {
    case deployment
    case deploymentsInTurn
    case statefulSet
    case halfUnschedulable
    case hardSpread
    case hostSpread
    case affinity
    case antiAffinity
    /// Each pod has to remove another.
    case preemption
    /// Each pod has its own Job, and one of 1,008 sizes.
    case variedJobs

    var name: String {
        switch self {
        case .deployment: "one Deployment"
        case .deploymentsInTurn: "600 Deployments in turn"
        case .statefulSet: "StatefulSet"
        case .halfUnschedulable: "every second pod unschedulable"
        case .hardSpread: "hard spread over zones"
        case .hostSpread: "hard spread over hosts"
        case .affinity: "affinity to pods in the zone"
        case .antiAffinity: "anti-affinity on hosts"
        case .preemption: "preemption"
        case .variedJobs: "Jobs of varied sizes"
        }
    }

    /// The pod with a number among those of the run.
    func pod(_ number: Int) -> PodDescription {
        switch self {
        case .deployment: return .replica("new", number)
        case .deploymentsInTurn: return .replica("old-\(number % 600)", 1_000_000 + number)
        case .statefulSet:
            var pod = PodDescription.replica("db", number)
            pod.labels = [
                "app": "db", "apps.kubernetes.io/pod-index": "\(number)",
                "statefulset.kubernetes.io/pod-name": "db-\(number)",
            ]
            return pod
        case .halfUnschedulable:
            return .replica(number % 2 == 0 ? "new" : "large", number, milliCPU: number % 2 == 0 ? 100 : 64_000)
        case .hardSpread:
            // Workloads of 500 pods, which must be spread evenly over the zones.
            let app = "even-\(number / 500)"
            var pod = PodDescription.replica(app, number)
            pod.interPodRules.spread = [
                SpreadConstraint(
                    topologyKey: NodeDescription.zoneLabel, skewMax: 1,
                    selector: LabelSelector(matching: ["app": app]))
            ]
            return pod
        case .hostSpread:
            let app = "hosts-\(number / 500)"
            var pod = PodDescription.replica(app, number)
            pod.interPodRules.spread = [
                SpreadConstraint(
                    topologyKey: NodeDescription.hostnameLabel, skewMax: 1,
                    selector: LabelSelector(matching: ["app": app]))
            ]
            return pod
        case .affinity:
            let app = "near-\(number / 500)"
            var pod = PodDescription.replica(app, number)
            pod.interPodRules.affinity = [Self.term(NodeDescription.zoneLabel, app)]
            return pod
        case .antiAffinity:
            let app = "apart-\(number / 500)"
            var pod = PodDescription.replica(app, number)
            pod.interPodRules.antiAffinity = [Self.term(NodeDescription.hostnameLabel, app)]
            return pod
        case .preemption:
            var pod = PodDescription.replica("important", number, milliCPU: 20_000)
            pod.priority = 1000
            return pod
        case .variedJobs:
            var random = SeededRandom(seed: UInt64(number))
            let amounts = ResourceAmounts(
                milliCPU: SaturatingInt(1 + random.next() % 16) * 250,
                memoryBytes: SaturatingInt(2 + random.next() % 63) << 26)
            return PodDescription(
                name: PodName("default", "job-\(number)"), uid: "job-\(number)", labels: ["job-name": "job-\(number)"],
                requests: PodRequests(containers: [ContainerRequests(amounts)]), owner: "job-\(number)")
        }
    }

    private static func term(_ topologyKey: String, _ app: String) -> PodAffinityTerm {
        PodAffinityTerm(
            topologyKey: topologyKey, selector: LabelSelector(matching: ["app": app]), namespaces: ["default"])
    }
}

extension PodDescription {
    /// A pod of a Deployment.
    static func replica(
        _ app: String, _ number: Int, milliCPU: SaturatingInt = 100, on node: String? = nil
    ) -> PodDescription {
        let amounts = ResourceAmounts(milliCPU: milliCPU, memoryBytes: 200 << 20)
        let labels: Labels = ["app": app, "pod-template-hash": "\(app)-6799fc88d8"]
        return PodDescription(
            name: PodName("default", "\(app)-\(number)"), uid: "\(app)-\(number)", labels: labels, nodeName: node,
            requests: PodRequests(containers: [ContainerRequests(amounts)]), owner: app,
            isReplica: true)
    }
}
