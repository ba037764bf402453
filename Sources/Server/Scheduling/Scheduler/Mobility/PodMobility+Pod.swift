import Kubernetes
import SchedulerEngine
import Wire

// Reads what keeps pods on their nodes. The annotations are those of cluster-autoscaler, Karpenter and the descheduler.

extension PodMobility {
    private static let safeVolumes = "cluster-autoscaler.kubernetes.io/safe-to-evict-local-volumes"

    /// - Parameters:
    ///   - owner: The pod's controller.
    ///   - described: Has all other fields.
    init(_ pod: CoreV1.Pod, owner: MetaV1.OwnerReference?, volumes: [CoreV1.Volume], _ described: PodDescription) {
        self.init()
        ownerKind = owner?.kind ?? ""
        ownerName = owner?.name ?? ""
        isReady =
            described.nodeName != nil && pod.isReady
        if described.nodeName != nil, !described.isFinished {
            hasRestarted = pod.hasRestarted
            let ofInit: Int64? = Self.lastStart(of: pod.status.initContainerStatuses)
            let ofOthers: Int64? = Self.lastStart(of: pod.status.containerStatuses)
            let isInitializing: Bool = ofInit != nil && ofOthers == nil && pod.status.phase == "Pending"
            runningSinceSeconds = isInitializing ? .max : ofOthers.map { max($0, ofInit ?? $0) } ?? ofInit
        }
        if described.startedAtSeconds != nil || isReady { addresses = pod.status.podIPs.map(\.ip) }
        hasEphemeralClaim = volumes.contains { $0.volumeSource.ephemeral != nil }
        let annotations: [String: String] = pod.metadata.annotations
        isDetached = ownerKind == "Deployment" && annotations[DetachedPod.annotation] != nil
        isSafeToEvict = annotations[NodeTenancy.safeToEvictAnnotation] == "true"
        if let value = annotations[NodeTenancy.doNotDisruptAnnotation], value != "false" {
            protectedUntilSeconds = Self.endOfProtection(value, startSeconds: described.startedAtSeconds)
        }
        if !isSafeToEvict, !volumes.isEmpty { addLocalData(volumes, annotations) }
        let tenancy = NodeTenancy(
            controllerKind: owner?.kind, annotations: annotations)
        anchor = anchor(of: described, tenancy)
    }

    private static func lastStart(of containers: [CoreV1.ContainerStatus]) -> Int64? {
        containers.compactMap { $0.state.running?.startedAt?.seconds }.max()
    }

    private func anchor(of pod: PodDescription, _ tenancy: NodeTenancy) -> Anchor? {
        if tenancy == .daemonSet { return .daemonSet }
        if tenancy == .staticPod { return .staticPod }
        if tenancy == .optedOut || protectedUntilSeconds == .max { return .optedOut }
        if pod.group != nil { return .podGroup }
        if pod.isTiedToNode || pod.deviceClaims?.claims.contains(where: { $0.template == nil }) == true {
            return .pinned
        }
        return pod.owner == nil || ownerKind == "Job" || pod.alwaysRestarts || isSafeToEvict ? nil : .runsOnce
    }

    /// A duration counts from the start of the pod. Any other value protects it forever.
    private static func endOfProtection(_ value: String, startSeconds: Int64?) -> Int64 {
        guard let duration = try? GoDuration(parsing: value), let startSeconds else { return .max }
        return (Timestamp(seconds: startSeconds) + duration.duration).seconds
    }

    private mutating func addLocalData(_ volumes: [CoreV1.Volume], _ annotations: [String: String]) {
        let safe: [Substring] = annotations[Self.safeVolumes]?.split { $0 == "," || $0 == " " } ?? []
        for volume in volumes where !safe.contains(volume.name[...]) {
            let source: CoreV1.VolumeSource = volume.volumeSource
            if source.hostPath != nil || source.ephemeral != nil { localVolumes.append(volume.name) }
            if let emptyDir = source.emptyDir, emptyDir.medium != "Memory" { emptyDirs.append(volume.name) }
        }
    }
}

extension CoreV1.Node {
    /// Whether an annotation forbids emptying the node.
    var isOptedOutOfMoves: Bool {
        [
            "cluster-autoscaler.kubernetes.io/scale-down-disabled", "karpenter.sh/do-not-disrupt",
            "karpenter.sh/do-not-consolidate",
        ].contains { metadata.annotation($0) ?? "false" != "false" }
    }
}
