internal import SchedulerEngine

/// A generated cluster and the pods that arrive in it. The same in each run.
struct TrialScenario {
    enum Kind: CaseIterable {
        /// Workloads of three replicas on nodes of three sizes.
        case services
        /// Nodes with and without GPUs, and pods that request more GPUs than there are.
        case gpus
        /// The same with parts of GPUs, as claims.
        case sharedGPUs
        /// Waves of pods with equal requests and different usage, on equal nodes.
        case usage
    }

    /// A pod, its claim, and the GPUs that it requests in either way.
    struct Arrival {
        var pod: PodDescription
        var claim: DeviceClaimDescription?
        var gpus = 0.0
        /// Nil if it is not measured.
        var usage: UsedAmounts?
    }

    private static let gpu = "example.com/gpu"
    private static let driver = "gpu.example.com"
    static let deviceClass = "gpu"

    private(set) var nodes: [NodeDescription] = []
    private(set) var slices: [ResourceSliceDescription] = []
    private(set) var arrivals: [Arrival] = []
    private(set) var gpuCount = 0

    init(_ kind: Kind) {
        guard kind != .usage else {
            nodes = (0..<Self.wave).map(Self.equalNode)
            arrivals = (0..<10 * Self.wave).map(Self.measuredPod)
            return
        }
        guard kind != .services else {
            nodes = (0..<100).map(Self.node)
            arrivals = (0..<999).map { Arrival(pod: Self.pod($0)) }
            return
        }
        for number in 0..<40 { addGPUNode(number, isShared: kind == .sharedGPUs) }
        var random: UInt64 = 1
        var requested = 0.0
        while requested < 1.3 * Double(gpuCount) {
            random = random &* 6_364_136_223_846_793_005 &+ 1_442_695_040_888_963_407
            let shape = Self.shapes[Int(random >> 33) % Self.shapes.count]
            arrivals.append(Self.arrival(arrivals.count, shape, isShared: kind == .sharedGPUs))
            requested += arrivals.last?.gpus ?? 0
        }
    }

    /// Gives two thirds of the nodes and the workloads the labels and annotations that a strategy reads.
    mutating func add(_ keys: LabelKeys) {
        func labeled(_ labels: Labels, _ keys: [String], _ number: Int) -> Labels {
            guard let value = [nil, "true", "1"][number % 3] else { return labels }
            return Labels(keys.map { (key: $0, value: value) } + labels.sorted.map { (key: $0.key, value: $0.value) })
        }
        for index in nodes.indices {
            nodes[index].labels = labeled(nodes[index].labels, keys.ofNodes, index / 2)
            nodes[index].annotations = labeled([:], keys.annotationsOfNodes, index / 2)
        }
        for index in arrivals.indices {
            let pod: PodDescription = arrivals[index].pod
            arrivals[index].pod.labels = labeled(pod.labels, keys.ofPods + keys.ofPodsInCluster, index / 3)
            arrivals[index].pod.details = PodDetails(
                limits: pod.requests.exact, annotations: labeled([:], keys.annotationsOfPods, index / 3))
        }
    }

    // MARK: GPUs

    /// Cores, GiB of memory, number of GPUs, and the percentage of each that a shared pod requests.
    private typealias Shape = (cores: SaturatingInt, memory: SaturatingInt, gpus: Int, percent: Int64)

    private static let shapes: [Shape] = [
        (2, 8, 1, 20), (4, 16, 1, 30), (4, 16, 1, 50), (6, 16, 1, 50), (8, 32, 1, 70), (8, 32, 1, 80), (8, 32, 1, 100),
        (12, 48, 1, 100), (16, 64, 2, 100), (32, 128, 4, 100), (12, 32, 0, 0), (24, 64, 0, 0),
    ]

    private mutating func addGPUNode(_ number: Int, isShared: Bool) {
        let (cores, gpus): (SaturatingInt, Int) = [(96, 8), (64, 2), (96, 8), (48, 4), (32, 0)][number % 5]
        var node = Self.node(number)
        node.taints = []
        node.allocatable = ResourceAmounts(milliCPU: cores * 1000, memoryBytes: cores << 32, pods: 110)
        gpuCount += gpus
        if gpus > 0, isShared {
            let devices = (0..<gpus).map { index in
                var device = DeviceDescription(
                    name: "gpu-\(index)", capacity: ["percent": DeviceCapacity(DeviceAmount(100))])
                device.isShareable = true
                return device
            }
            slices.append(
                ResourceSliceDescription(
                    driver: Self.driver, pool: node.name, nodes: .named(node.name), devices: devices))
        } else if gpus > 0 {
            node.allocatable[Self.gpu] = SaturatingInt(gpus)
        }
        nodes.append(node)
    }

    private static func arrival(_ number: Int, _ shape: Shape, isShared: Bool) -> Arrival {
        // Whole GPUs run out after fewer pods, so pods without one are larger, and compete for cores in both cases.
        let cores = shape.gpus == 0 && !isShared ? 2 * shape.cores + 8 : shape.cores
        var amounts = ResourceAmounts(milliCPU: cores * 1000, memoryBytes: shape.memory << 30)
        if shape.gpus > 0, !isShared { amounts[gpu] = SaturatingInt(shape.gpus) }
        let name = PodName("default", "task-\(number)")
        let requests = PodRequests(containers: [ContainerRequests(amounts)])
        var arrival = Arrival(
            pod: PodDescription(name: name, uid: name.name, requests: requests), gpus: Double(shape.gpus))
        guard shape.gpus > 0, isShared else { return arrival }
        var choice = DeviceRequest.Choice(deviceClass: deviceClass, count: shape.gpus)
        choice.capacity = ["percent": DeviceAmount(shape.percent)]
        arrival.claim = DeviceClaimDescription(
            uid: name.name, spec: DeviceClaimSpec(requests: [DeviceRequest("gpu", [choice])]))
        arrival.pod.deviceClaims = PodDeviceClaims([.init(label: "gpu", name: name.name)])
        arrival.gpus *= Double(shape.percent) / 100
        return arrival
    }

    // MARK: Usage

    /// The usage is measured after so many pods.
    static let wave: Int = 20

    private static func equalNode(_ number: Int) -> NodeDescription {
        NodeDescription(
            name: "node-\(number)", labels: [NodeDescription.hostnameLabel: "node-\(number)"],
            allocatable: ResourceAmounts(milliCPU: 16_000, memoryBytes: 64 << 30, pods: 110))
    }

    /// Each of the first five pods uses almost as much as an average node will. Ten workloads share the others.
    private static func measuredPod(_ number: Int) -> Arrival {
        let workload: Int = number < 5 ? 0 : 1 + number % 10
        let amounts = ResourceAmounts(milliCPU: 500, memoryBytes: 1 << 30)
        let pod = PodDescription(
            name: PodName("default", "load-\(workload)-\(number)"), uid: "\(number)", labels: ["app": "\(workload)"],
            requests: PodRequests(containers: [ContainerRequests(amounts)]), owner: "\(workload)", isReplica: true)
        let milliCPU: Double = workload == 0 ? 6500 : Double(100 * workload)
        return Arrival(pod: pod, usage: UsedAmounts(milliCPU, milliCPU * Double(1 << 20)))
    }

    // MARK: Services

    static func node(_ number: Int) -> NodeDescription {
        let size = SaturatingInt([4, 8, 16][number % 3])
        return NodeDescription(
            name: "node-\(number)",
            labels: [
                NodeDescription.hostnameLabel: "node-\(number)", NodeDescription.zoneLabel: "zone-\(number % 3)",
                "disk": number % 2 == 0 ? "ssd" : "hdd",
            ],
            taints: number % 10 == 0 ? [Taint("slow", "", .preferNoSchedule)] : [],
            allocatable: ResourceAmounts(milliCPU: size * 1000, memoryBytes: size << 32, pods: 110))
    }

    static func pod(_ number: Int) -> PodDescription {
        let service = number / 3
        var demand = NodeDemand()
        if service % 5 == 0 {
            demand.preferred = [
                PreferredTerm(weight: 50, NodeSelectorTerm([LabelRequirement("disk", .in, ["ssd"])]))
            ]
        }
        let amounts = ResourceAmounts(
            milliCPU: SaturatingInt(service % 8) * 100, memoryBytes: SaturatingInt(service % 6) << 27)
        return PodDescription(
            name: PodName("default", "service-\(service)-\(number)"), uid: "\(number)",
            labels: ["app": "\(service)", "app.kubernetes.io/part-of": "\(service / 10)"],
            demand: demand, requests: PodRequests(containers: [ContainerRequests(amounts)]), owner: "\(service)",
            isReplica: true)
    }
}
