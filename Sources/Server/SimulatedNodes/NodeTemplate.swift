import APIClient
import Kubernetes
public import Wire

/// The properties of simulated nodes. The defaults are those of martlet-nodes.
public struct NodeTemplate: Sendable {
    /// Node names consist of this prefix and a number from 1.
    public var namePrefix = "node-"
    public var cpu = Quantity(4)
    public var memory: Quantity
    /// Maximum number of pods on a node.
    public var pods = 110
    /// Number of zones that the nodes are distributed over: `zone-1`, ...; 0 for none.
    public var zones = 3
    /// Additional labels of each node.
    public var labels: [String: String] = [:]
    public var kubeletVersion: String = KubernetesVersion.tag + Self.versionSuffix
    /// Write an event when a container starts or stops.
    public var recordsEvents = true
    /// Whether pods that a kubelet would not start wait or fail, unless they or their namespace specify otherwise.
    public var isStrict = false
    /// Run time of pods that do not always restart, unless they or their namespace specify one.
    public var runDuration: Duration?
    /// Duration of a node's lease. As a kubelet, the node renews it after a quarter of this time.
    public var leaseSeconds = Self.leaseSecondsUsual
    /// Nodes that exist already, and are simulated in addition.
    public var copied = CopiedNodes()
    /// Whether Nodes that clients create are simulated if they ask for it. Only one process of a cluster may do so.
    public var adoptsCreatedNodes = false

    static let versionSuffix: String = "-martlet"
    public static let leaseSecondsUsual = 40
    public static let leaseSecondsRange = 1...86_400
    /// Maximum number of nodes. As many have addresses for themselves and their pods.
    public static let countMax = 100_000

    public init() { memory = Quantity(32 << 30, format: .binarySI) }

    /// The ranges with the addresses of this many nodes' pods.
    public static func podRanges(nodeCount: Int) -> [String] { PodNetwork.ranges(nodeCount: nodeCount) }

    /// The number of pods for which every one of this many nodes has addresses.
    public static func podsMax(nodeCount: Int) -> Int { PodNetwork(max(0, nodeCount - 1)).podsMax }

    var capacity: [String: Quantity] {
        [
            "cpu": cpu, "memory": memory, "pods": Quantity(pods),
            "ephemeral-storage": Quantity(100 << 30, format: .binarySI),
        ]
    }

    /// Interval between renewals of a node's lease.
    var leasePeriod: Duration { .seconds(leaseSeconds) / 4 }

    /// Interval between status reports of a node, if nothing changes: a kubelet's five minutes, and as much longer as
    /// the lease is.
    var statusPeriod: Duration { max(.seconds(300), leasePeriod * 30) }
}

/// The number and the addresses of a simulated node.
struct NodeLocation: Hashable, Sendable {
    /// Starts at 0.
    let index: Int
    let name: String
    let zone: String?
    /// Nil unless the node is copied from another cluster, or created by a client.
    let original: CopiedNodes.Original?
    /// Whether a client has created the node.
    let isCreated: Bool

    init(_ index: Int, _ shape: NodeTemplate, name: String? = nil) {
        self.index = index
        self.name = name ?? "\(shape.namePrefix)\(index + 1)"
        original = shape.copied.originals[self.name]
        zone = shape.zones > 0 ? "zone-\(index % shape.zones + 1)" : nil
        isCreated = false
    }

    init(_ index: Int, _ shape: NodeTemplate, created node: CoreV1.Node) {
        var node = node
        node.status.addMissingResources(shape)
        node.status.conditions = []
        self.index = index
        name = node.metadata.name
        original = CopiedNodes.Original(node)
        zone = nil
        isCreated = true
    }

    /// Address of the node itself, in 172.16.0.0/12.
    var hostIP: String {
        if let address = original?.hostIP { return address }
        let number = index + 1
        return "172.\(16 + number >> 16).\(number >> 8 & 255).\(number & 255)"
    }

    var network: PodNetwork { PodNetwork(index) }
}

extension CoreV1.NodeStatus {
    /// A resource that is only in the capacity, or only allocatable, is both. Others come from the template.
    fileprivate mutating func addMissingResources(_ shape: NodeTemplate) {
        capacity = capacity.merging(allocatable) { own, _ in own }.merging(shape.capacity) { own, _ in own }
        allocatable = allocatable.merging(capacity) { own, _ in own }
    }
}

// MARK: As objects

extension NodeLocation {
    /// The node object for the registration. It has only what a kubelet sets: the pod CIDR is a controller's to assign.
    func node(_ shape: NodeTemplate, now: Timestamp) -> CoreV1.Node {
        CoreV1.Node {
            $0.metadata.name = name
            $0.metadata.labels = labels(shape)
            $0.metadata.annotations[CoreV1.Node.simulatedAnnotation] = "true"
            $0.metadata.annotations[CoreV1.Node.attachmentAnnotation] = "true"
            $0.spec.providerID = CoreV1.Node.simulatedScheme + name
            $0.status = status(shape, before: CoreV1.NodeStatus(), now: now)
        }
    }

    private func labels(_ shape: NodeTemplate) -> [String: String] {
        var labels = [
            "beta.kubernetes.io/arch": "amd64", "beta.kubernetes.io/os": "linux",
            "kubernetes.io/arch": "amd64", "kubernetes.io/os": "linux",
            "kubernetes.io/hostname": name,
        ]
        if let zone {
            labels["topology.kubernetes.io/region"] = "simulated"
            labels["topology.kubernetes.io/zone"] = zone
        }
        return labels.merging(shape.labels) { _, own in own }
    }

    /// The status of a healthy node with the properties of the template. A copied node keeps its properties and health,
    /// and a created node the properties that it has.
    ///
    /// - Parameter isFailing: Makes the node NotReady.
    func status(
        _ shape: NodeTemplate, before: CoreV1.NodeStatus, isFailing: Bool = false, now: Timestamp
    ) -> CoreV1.NodeStatus {
        var status = before
        if original == nil { setProperties(shape, &status) }
        if isCreated { addMissingProperties(shape, &status) }
        for (type, value, reason, message) in Self.health {
            let old = before.conditions.find(type)
            let given = isFailing && type == "Ready" ? Self.notReady : original?.conditions.find(type)
            let condition = CoreV1.NodeCondition {
                $0.type = type
                $0.status = given?.status ?? value
                $0.reason = given?.reason ?? reason
                $0.message = given?.message ?? message
                $0.lastHeartbeatTime = now.wholeSeconds
                $0.lastTransitionTime =
                    old?.status == $0.status ? old?.lastTransitionTime : now.wholeSeconds
            }
            status.conditions.removeAll { $0.type == type }
            status.conditions.append(condition)
        }
        return status
    }

    private func setProperties(_ shape: NodeTemplate, _ status: inout CoreV1.NodeStatus) {
        status.capacity = shape.capacity
        status.allocatable = status.capacity
        status.addresses = [address("InternalIP", hostIP), address("Hostname", name)]
        status.daemonEndpoints.kubeletEndpoint.port = 10250
        status.nodeInfo = info(shape)
        status.declaredFeatures = Self.features
        status.features = CoreV1.NodeFeatures { $0.supplementalGroupsPolicy = true }
    }

    private func addMissingProperties(_ shape: NodeTemplate, _ status: inout CoreV1.NodeStatus) {
        status.addMissingResources(shape)
        for own in [address("InternalIP", hostIP), address("Hostname", name)]
        where !status.addresses.contains(where: { $0.type == own.type }) {
            status.addresses.append(own)
        }
        if status.nodeInfo.kubeletVersion.isEmpty { status.nodeInfo.kubeletVersion = shape.kubeletVersion }
        if status.declaredFeatures.isEmpty { status.declaredFeatures = Self.features }
    }

    /// Whether a report would change nothing but the time of the heartbeat.
    func has(_ status: CoreV1.NodeStatus, _ shape: NodeTemplate, isFailing: Bool) -> Bool {
        guard let heard = status.readyCondition?.lastHeartbeatTime else {
            return false
        }
        return self.status(shape, before: status, isFailing: isFailing, now: heard) == status
    }

    /// What simulated pods can do of the features that a kubelet of v1.36 declares.
    private static let features = [
        "InPlacePodLevelResourcesVerticalScaling", "InPlacePodVerticalScalingInitContainers",
        "RestartAllContainersOnContainerExits",
    ]

    private static let notReady = CoreV1.NodeCondition {
        $0.status = "False"
        $0.reason = "KubeletNotReady"
        $0.message = "the annotation simulated.martlet.dev/ready is false"
    }

    private static let health = [
        (
            "MemoryPressure", "False", "KubeletHasSufficientMemory",
            "kubelet has sufficient memory available"
        ),
        ("DiskPressure", "False", "KubeletHasNoDiskPressure", "kubelet has no disk pressure"),
        (
            "PIDPressure", "False", "KubeletHasSufficientPID",
            "kubelet has sufficient PID available"
        ),
        ("Ready", "True", "KubeletReady", "kubelet is posting ready status"),
    ]

    private func address(_ type: String, _ address: String) -> CoreV1.NodeAddress {
        CoreV1.NodeAddress {
            $0.type = type
            $0.address = address
        }
    }

    private func info(_ shape: NodeTemplate) -> CoreV1.NodeSystemInfo {
        CoreV1.NodeSystemInfo {
            $0.machineID = name
            $0.systemUUID = name
            $0.bootID = name
            $0.kernelVersion = "simulated"
            $0.osImage = "Simulated node of Martlet"
            $0.containerRuntimeVersion = CoreV1.Node.simulatedScheme + "1.0"
            $0.kubeletVersion = shape.kubeletVersion
            $0.operatingSystem = "linux"
            $0.architecture = "amd64"
        }
    }

    static let leaseNamespace = "kube-node-lease"

    func lease(ofNode uid: String, seconds: Int, now: Timestamp) -> CoordinationV1.Lease {
        CoordinationV1.Lease {
            $0.metadata.name = name
            $0.metadata.namespace = Self.leaseNamespace
            $0.metadata.ownerReferences = [
                MetaV1.OwnerReference {
                    $0.apiVersion = "v1"
                    $0.kind = "Node"
                    $0.name = name
                    $0.uid = uid
                }
            ]
            $0.spec.holderIdentity = name
            $0.spec.leaseDurationSeconds = seconds
            $0.spec.renewTime = now.wholeMicroseconds
        }
    }
}
