import Kubernetes
import SchedulerEngine
import Wire

// Reads what keeps pods on their nodes. The annotations are those of cluster-autoscaler, Karpenter and the descheduler.

extension PodMobility {
    private static let safeToEvict = "cluster-autoscaler.kubernetes.io/safe-to-evict"
    private static let safeVolumes = "cluster-autoscaler.kubernetes.io/safe-to-evict-local-volumes"
    private static let optOuts = [
        "karpenter.sh/do-not-disrupt", "karpenter.sh/do-not-evict",
        "descheduler.alpha.kubernetes.io/prefer-no-eviction",
    ]

    /// - Parameters:
    ///   - owner: The pod's controller.
    ///   - described: Has all other fields.
    init(_ pod: CoreV1.Pod, owner: MetaV1.OwnerReference?, volumes: [CoreV1.Volume], _ described: PodDescription) {
        self.init()
        ownerKind = owner?.kind ?? ""
        ownerName = owner?.name ?? ""
        isReady =
            described.nodeName != nil && pod.status.conditions.contains { $0.type == "Ready" && $0.status == "True" }
        let annotations: [String: String] = pod.metadata.annotations
        if ownerKind == "DaemonSet" {
            anchor = .daemonSet
        } else if ownerKind == "Node" || annotations[CoreV1.Pod.mirrorAnnotation] != nil {
            anchor = .staticPod
        } else if Self.isOptedOut(annotations) {
            anchor = .optedOut
        } else if Self.hasLocalData(volumes, annotations) {
            anchor = .localData
        } else if described.group != nil {
            anchor = .podGroup
        } else if described.isTiedToNode
            || described.deviceClaims?.claims.contains(where: { $0.template == nil }) == true
        {
            anchor = .pinned
        } else if owner != nil, ownerKind != "Job", !described.isReplica, annotations[Self.safeToEvict] != "true",
            ["Never", "OnFailure"].contains(pod.spec.restartPolicy)
        {
            anchor = .runsOnce
        }
    }

    /// A value that is not understood forbids the eviction.
    private static func isOptedOut(_ annotations: [String: String]) -> Bool {
        if annotations.isEmpty { return false }
        return annotations[safeToEvict, default: "true"] != "true"
            || optOuts.contains { annotations[$0, default: "false"] != "false" }
    }

    private static func hasLocalData(_ volumes: [CoreV1.Volume], _ annotations: [String: String]) -> Bool {
        if volumes.isEmpty || annotations[safeToEvict] == "true" { return false }
        let safe: [Substring] = annotations[safeVolumes]?.split { $0 == "," || $0 == " " } ?? []
        return volumes.contains { volume in
            let source: CoreV1.VolumeSource = volume.volumeSource
            let isLocal: Bool =
                source.hostPath != nil || source.ephemeral != nil
                || source.emptyDir.map { $0.medium != "Memory" } ?? false
            return isLocal && !safe.contains(volume.name[...])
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
