/// Settings of all HorizontalPodAutoscalers. The defaults are those of kube-controller-manager.
public struct AutoscalerSettings: Hashable, Sendable {
    /// The relative deviation from a target that causes no scaling, unless an autoscaler has its own.
    public var tolerance: Double = 0.1
    /// How long a high recommendation prevents scaling down, unless an autoscaler has its own window.
    public var downscaleWindow: Duration = .seconds(300)
    /// Time after its start during which a pod's CPU usage counts only if it was measured while the pod was ready.
    public var cpuInitializationPeriod: Duration = .seconds(300)
    /// A pod that is not ready, and whose readiness last changed this soon after its start, has never been ready.
    public var initialReadinessDelay: Duration = .seconds(30)

    public init() {}
}
