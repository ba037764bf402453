import Kubernetes
import SchedulerEngine
import Wire

// Converts objects of the API to the descriptions of the scheduling engine.

extension Labels {
    init(of metadata: MetaV1.ObjectMeta) {
        self.init(byKey: metadata.labels)
    }
}

extension NodeDescription {
    init(_ node: CoreV1.Node) {
        self.init(
            name: node.metadata.name, labels: Labels(of: node.metadata),
            taints: node.spec.taints.compactMap(Taint.init),
            isUnschedulable: node.spec.unschedulable,
            allocatable: ResourceAmounts(node.status.allocatable, atMost: .max - 1),
            features: Set(node.status.declaredFeatures))
        images = node.status.images.flatMap { image in
            image.names.map { NodeImage(ImageNames.shared.unique($0), sizeBytes: SaturatingInt(image.sizeBytes)) }
        }
        isOptedOut = node.isOptedOutOfMoves
        createdAtSeconds = node.metadata.creationTimestamp?.seconds ?? 0
    }
}

extension Taint {
    fileprivate init?(_ taint: CoreV1.Taint) {
        guard let effect = Effect(rawValue: taint.effect) else { return nil }
        self.init(taint.key, taint.value, effect)
    }
}

extension ResourceAmounts {
    /// A negative amount counts as none. Metrics, dumps and the statuses of pods can have one.
    ///
    /// - Parameter limit: A node's is below the largest number, so that a saturated request fits nowhere.
    init(_ amounts: [String: Quantity], atMost limit: SaturatingInt = .max) {
        func limited(_ amount: SaturatingInt) -> SaturatingInt { min(max(amount, 0), limit) }
        self.init()
        var others: [ExtendedAmount] = []
        for (name, quantity) in amounts {
            switch name {
            case "cpu": milliCPU = limited(quantity.milliunits)
            case "memory": memoryBytes = limited(quantity.units)
            case "ephemeral-storage": ephemeralStorageBytes = limited(quantity.units)
            case "pods": pods = limited(quantity.units)
            default: others.append(ExtendedAmount(name, limited(quantity.units)))
            }
        }
        for other in others.sorted(by: { $0.name < $1.name }) { self[other.name] = other.amount }
    }
}

extension ReplicaTraits {
    init(_ pod: CoreV1.Pod) {
        let spec: CoreV1.PodSpec = pod.spec
        let containers: [CoreV1.Container] = spec.containers
        let initContainers: [CoreV1.Container] = spec.initContainers
        let labels: Labels = Labels(of: pod.metadata)
        self.init(
            labels: labels, demand: NodeDemand(spec), requests: PodRequests(pod),
            hostPorts: (containers + initContainers.filter(\.isSidecar)).flatMap(\.ports).compactMap(HostPort.init),
            interPodRules: InterPodRules(spec, namespace: pod.metadata.namespace, labels),
            images: PodImages(
                (initContainers + containers).map(\.image)
                    + spec.volumes.compactMap { $0.volumeSource.image?.reference },
                containerCount: initContainers.count + containers.count),
            containerDevices: ContainerDeviceRequests(spec))
    }

    /// Returns the traits of a pod that differs only in its labels.
    func withLabels(of pod: CoreV1.Pod) -> ReplicaTraits {
        var traits: ReplicaTraits = self
        traits.labels = Labels(of: pod.metadata)
        traits.interPodRules = InterPodRules(pod.spec, namespace: pod.metadata.namespace, traits.labels)
        return traits
    }
}

extension PodDescription {
    /// - Parameter known: What was derived from recent pods.
    init(_ pod: CoreV1.Pod, known: RecentReplicas? = nil) {
        let (meta, spec, status) = (pod.metadata, pod.spec, pod.status)
        // The scheduler has no concern with the volume of the token, which nearly every pod has.
        let volumes = spec.volumes.filter { $0.volumeSource.projected == nil }
        let (node, scheduler, nominated) = (spec.nodeName, spec.schedulerName, status.nominatedNodeName)
        let owner = meta.controllerReference
        // Images of volumes are among the traits, but volumes are not compared.
        let recent: RecentReplicas? = volumes.contains { $0.volumeSource.image != nil } ? nil : known
        let traits: ReplicaTraits = owner.flatMap { recent?.traits(of: pod, owner: $0.uid) } ?? ReplicaTraits(pod)
        self.init(
            name: PodName(meta.namespace, meta.name), uid: meta.uid, labels: traits.labels,
            nodeName: node.isEmpty ? nil : node,
            schedulerName: scheduler.isEmpty ? "default-scheduler" : scheduler,
            priority: Int32(clamping: spec.priority ?? 0),
            mayPreempt: spec.preemptionPolicy != "Never",
            createdAtSeconds: meta.creationTimestamp?.seconds ?? 0,
            startedAtSeconds: status.startTime?.seconds,
            nominatedNode: nominated.isEmpty ? nil : nominated,
            isGated: !spec.schedulingGates.isEmpty, isBeingDeleted: meta.isBeingDeleted,
            isPreempted: meta.isBeingDeleted && pod.isPreempted,
            isFinished: pod.hasEnded,
            demand: traits.demand, requests: traits.requests, hostPorts: traits.hostPorts,
            owner: owner?.uid, isReplica: owner?.controlsReplicas ?? false, interPodRules: traits.interPodRules,
            volumes: PodVolumes(
                claims: volumes.compactMap { $0.claimName(inPod: meta.name) },
                attached: Set(volumes.compactMap { AttachedVolume($0.volumeSource) }),
                disks: volumes.compactMap { InlineDisk($0.volumeSource) }))
        images = traits.images
        alwaysRestarts = isReplica || ["Always", ""].contains(spec.restartPolicy) && owner?.kind != "Job"
        replaces = meta.annotation(MoveAnnotation.replaces)
        group = spec.schedulingGroup?.podGroupName
        deviceClaims = PodDeviceClaims(pod)
        containerDevices = traits.containerDevices
        mobility = PodMobility(pod, owner: owner, volumes: volumes, self)
        enforceLimits()
    }
}

extension CoreV1.Pod {
    /// A scheduler deletes it to make room for a more important pod.
    fileprivate var isPreempted: Bool {
        status.conditions.contains {
            $0.type == PreemptionCondition.type && $0.isTrue && $0.reason == PreemptionCondition.reason
        }
    }
}

/// The condition of pods that are deleted for a more important one.
enum PreemptionCondition {
    static let type = "DisruptionTarget"
    static let reason = "PreemptionByScheduler"
}

extension MetaV1.OwnerReference {
    /// Whether it is a controller whose pods are spread by default.
    fileprivate var controlsReplicas: Bool {
        switch kind {
        case "ReplicaSet", "StatefulSet": apiVersion == "apps/v1"
        case "ReplicationController": apiVersion == "v1"
        default: false
        }
    }
}

extension Int32 {
    /// The weight of a preference, in the range that validation allows. Nothing validates the pods of a dump.
    fileprivate init(weight: Int) { self.init(Swift.min(Swift.max(weight, 0), 100)) }
}

extension InterPodRules {
    fileprivate init(_ spec: CoreV1.PodSpec, namespace: String, _ labels: Labels) {
        func terms(_ terms: [CoreV1.PodAffinityTerm]?) -> [PodAffinityTerm] {
            (terms ?? []).map { PodAffinityTerm($0, namespace: namespace, labels) }
        }
        func preferred(_ terms: [CoreV1.WeightedPodAffinityTerm]?, _ sign: Int32) -> [WeightedPodTerm] {
            (terms ?? []).map {
                WeightedPodTerm(
                    weight: sign * Int32(weight: $0.weight),
                    PodAffinityTerm($0.podAffinityTerm, namespace: namespace, labels))
            }
        }
        let affinity = spec.affinity
        self.init(
            affinity: terms(affinity?.podAffinity?.requiredDuringSchedulingIgnoredDuringExecution),
            antiAffinity: terms(
                affinity?.podAntiAffinity?.requiredDuringSchedulingIgnoredDuringExecution),
            spread: spec.topologySpreadConstraints
                .filter { $0.whenUnsatisfiable == "DoNotSchedule" }
                .map { SpreadConstraint($0, labels) },
            preferredSpread: spec.topologySpreadConstraints
                .filter { $0.whenUnsatisfiable == "ScheduleAnyway" }
                .map { SpreadConstraint($0, labels) },
            preferred: preferred(affinity?.podAffinity?.preferredDuringSchedulingIgnoredDuringExecution, 1)
                + preferred(affinity?.podAntiAffinity?.preferredDuringSchedulingIgnoredDuringExecution, -1))
    }
}

extension PodAffinityTerm {
    /// - Parameters: Namespace and labels of the pod with the term.
    fileprivate init(_ term: CoreV1.PodAffinityTerm, namespace: String, _ labels: Labels) {
        let isLocal = term.namespaces.isEmpty && term.namespaceSelector == nil
        self.init(
            topologyKey: term.topologyKey,
            selector: term.labelSelector.map {
                .init(
                    requirements(of: $0) + requirements(term.matchLabelKeys, .in, labels)
                        + requirements(term.mismatchLabelKeys, .notIn, labels))
            },
            namespaces: isLocal ? [namespace] : Set(term.namespaces),
            namespaceSelector: term.namespaceSelector.map { .init(requirements(of: $0)) })
    }
}

extension SpreadConstraint {
    fileprivate init(_ constraint: CoreV1.TopologySpreadConstraint, _ labels: Labels) {
        self.init(
            topologyKey: constraint.topologyKey, skewMax: Int32(clamping: max(constraint.maxSkew, 1)),
            selector: constraint.labelSelector.map {
                .init(
                    requirements(of: $0) + requirements(constraint.matchLabelKeys, .in, labels))
            },
            domainsMin: Int32(clamping: constraint.minDomains ?? 1),
            honorsNodeAffinity: constraint.nodeAffinityPolicy != "Ignore",
            honorsNodeTaints: constraint.nodeTaintsPolicy == "Honor")
    }
}

func requirements(of selector: MetaV1.LabelSelector) -> [LabelRequirement] {
    let equalities = selector.matchLabels.sorted { $0.key < $1.key }.map {
        LabelRequirement($0.key, .in, [$0.value])
    }
    return equalities
        + selector.matchExpressions.compactMap { requirement in
            LabelRequirement.Operator(rawValue: requirement.operator).map {
                LabelRequirement(requirement.key, $0, requirement.values)
            }
        }
}

/// Returns a requirement for each of `keys` that `labels` contains, with the value in `labels`.
private func requirements(
    _ keys: [String], _ test: LabelRequirement.Operator, _ labels: Labels
) -> [LabelRequirement] {
    keys.compactMap { key in labels[key].map { LabelRequirement(key, test, [$0]) } }
}

extension NodeDemand {
    init(_ spec: CoreV1.PodSpec) {
        let affinity = spec.affinity?.nodeAffinity
        let required = affinity?.requiredDuringSchedulingIgnoredDuringExecution
        let preferred = affinity?.preferredDuringSchedulingIgnoredDuringExecution ?? []
        self.init(
            nodeSelector: Labels(spec.nodeSelector.map { ($0.key, $0.value) }),
            required: required?.nodeSelectorTerms.map(NodeSelectorTerm.init),
            preferred: preferred.map {
                PreferredTerm(weight: Int32(weight: $0.weight), NodeSelectorTerm($0.preference))
            },
            tolerations: spec.tolerations.map(Toleration.init), features: spec.requiredFeatures)
    }
}

extension CoreV1.PodSpec {
    /// The features that a node must declare to run the pod.
    fileprivate var requiredFeatures: Set<String> {
        var features: Set<String> = []
        if (containers + initContainers).contains(where: { container in
            container.restartPolicyRules.contains { $0.action == "RestartAllContainers" }
        }) {
            features.insert("RestartAllContainersOnContainerExits")
        }
        if hostNetwork, hostUsers == false { features.insert("UserNamespacesHostNetworkSupport") }
        return features
    }
}

extension NodeSelectorTerm {
    init(_ term: CoreV1.NodeSelectorTerm) {
        self.init(
            term.matchExpressions.compactMap { requirement in
                LabelRequirement.Operator(rawValue: requirement.operator).map {
                    LabelRequirement(requirement.key, $0, requirement.values)
                }
            },
            fields: term.matchFields.compactMap { requirement in
                LabelRequirement.Operator(rawValue: requirement.operator).map {
                    FieldRequirement(requirement.key, $0, requirement.values)
                }
            })
    }
}

extension Toleration {
    fileprivate init(_ toleration: CoreV1.Toleration) {
        self.init(
            key: toleration.key, operator: Operator(rawValue: toleration.operator) ?? .equal,
            value: toleration.value, effect: Taint.Effect(rawValue: toleration.effect))
    }
}

extension ContainerDeviceRequests {
    /// - Returns: nil for most pods: devices can provide none of their resources.
    fileprivate convenience init?(_ spec: CoreV1.PodSpec) {
        let all = spec.initContainers + spec.containers
        guard all.contains(where: { $0.resources.requests.keys.contains { $0.contains("/") } }) else { return nil }
        let initCount = spec.initContainers.count
        self.init(
            all.enumerated().map { index, container in
                Container(
                    container.name, endsEarly: index < initCount && !container.isSidecar,
                    requests: container.resources.requests.mapValues(\.units))
            })
    }
}

extension HostPort {
    fileprivate init?(_ port: CoreV1.ContainerPort) {
        guard port.hostPort > 0 else { return nil }
        self.init(
            address: port.hostIP, networkProtocol: port.protocol, port: Int32(clamping: port.hostPort))
    }
}

extension PodRequests {
    init(_ pod: CoreV1.Pod) {
        let spec = pod.spec
        // A resize in place raises the generation. Only then, the status may have other amounts than the spec.
        let amounts = pod.metadata.generation > 1 && !spec.nodeName.isEmpty ? PodAmounts(pod) : nil
        func requests(_ container: CoreV1.Container, isSidecar: Bool) -> ContainerRequests {
            ContainerRequests(amounts?.requests(of: container) ?? container.resources.requests, isSidecar: isSidecar)
        }
        self.init(
            containers: spec.containers.map { requests($0, isSidecar: false) },
            initContainers: spec.initContainers.map { requests($0, isSidecar: $0.isSidecar) },
            overhead: ResourceAmounts(spec.overhead),
            podLevel: spec.resources.map { ContainerRequests(amounts?.podRequests ?? $0.requests, isSidecar: false) })
    }
}

extension ContainerRequests {
    /// As the API's defaults specify, a limit without a request is also the request.
    fileprivate init(_ requests: [String: Quantity], isSidecar: Bool) {
        self.init(
            ResourceAmounts(requests), asksForCPU: requests["cpu"] != nil,
            asksForMemory: requests["memory"] != nil, isSidecar: isSidecar)
    }
}
