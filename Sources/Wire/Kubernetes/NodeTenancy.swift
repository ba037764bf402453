/// What a pod means for the removal of its node, according to cluster-autoscaler, Karpenter and the descheduler.
public enum NodeTenancy: Sendable {
    case daemonSet
    case staticPod
    /// An annotation forbids the pod's eviction.
    case optedOut
    /// The pod has to move first.
    case workload

    public static let safeToEvictAnnotation = "cluster-autoscaler.kubernetes.io/safe-to-evict"
    public static let doNotDisruptAnnotation = "karpenter.sh/do-not-disrupt"

    public init(controllerKind: String?, annotations: [String: String]) {
        if controllerKind == "DaemonSet" || annotations["cluster-autoscaler.kubernetes.io/daemonset-pod"] == "true" {
            self = .daemonSet
        } else if controllerKind == "Node" || annotations[CoreV1.Pod.mirrorAnnotation] != nil {
            self = .staticPod
        } else if Self.isOptedOut(annotations) {
            self = .optedOut
        } else {
            self = .workload
        }
    }

    public var keepsNodeInUse: Bool { self == .optedOut || self == .workload }

    /// A value that is not understood forbids the eviction.
    private static func isOptedOut(_ annotations: [String: String]) -> Bool {
        annotations[safeToEvictAnnotation, default: "true"] != "true"
            || annotations["karpenter.sh/do-not-evict", default: "false"] != "false"
            || annotations["descheduler.alpha.kubernetes.io/prefer-no-eviction"] != nil
    }
}
