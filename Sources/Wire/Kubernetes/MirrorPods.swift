internal import Wire

extension CoreV1.Pod {
    public static let mirrorAnnotation: String = "kubernetes.io/config.mirror"

    private static let mirrorCondition: ConditionPlan = ConditionPlan(
        .entry("metadata.annotations") { key, _ in key == mirrorAnnotation }, of: messageType)

    /// Whether the pod represents a static pod, which a kubelet runs from a file.
    public var isMirror: Bool { tree.meets(Self.mirrorCondition) }
}
