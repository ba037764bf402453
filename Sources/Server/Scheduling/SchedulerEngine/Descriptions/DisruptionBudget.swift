/// How many pods of an application may be disrupted now: the status of a PodDisruptionBudget.
public struct DisruptionBudget: Hashable, Sendable {
    public var namespace: String
    /// nil or without conditions: selects no pod.
    public var selector: LabelSelector?
    public var disruptionsAllowed: Int32
    /// Names of pods whose disruption has been counted already.
    public var disruptedPods: Set<String>
    /// How many of its pods must be ready.
    public var desiredHealthy = 0
    /// How many disruptions it allows while all its pods are ready.
    public var disruptionsMax = 0
    /// spec.unhealthyPodEvictionPolicy is AlwaysAllow.
    public var releasesUnreadyPods = false

    public init(
        namespace: String, selector: LabelSelector?, disruptionsAllowed: Int32, disruptedPods: Set<String> = []
    ) {
        self.namespace = namespace
        self.selector = selector
        self.disruptionsAllowed = disruptionsAllowed
        self.disruptedPods = disruptedPods
    }

    /// Whether the Eviction API applies it to a pod. There, a selector without conditions selects all pods.
    func selects(_ pod: PodDescription) -> Bool {
        pod.name.namespace == namespace && selector?.accepts(pod.labels) == true
    }

    func selects(_ labels: Labels?) -> Bool { labels.flatMap { selector?.accepts($0) } ?? false }

    func covers(_ pod: PodDescription) -> Bool {
        guard let selector, !selector.requirements.isEmpty, pod.name.namespace == namespace else { return false }
        return selector.accepts(pod.labels) && !disruptedPods.contains(pod.name.name)
    }
}
