internal import Wire

extension CoreV1.PodStatus {
    /// Whether all containers have stopped permanently: Kubernetes' terminal phases.
    public var hasEnded: Bool {
        let phase: String = phase
        return phase == "Succeeded" || phase == "Failed"
    }

    public var readyCondition: CoreV1.PodCondition? { conditions.find("Ready") }
}

extension CoreV1.Pod {
    public var hasEnded: Bool { status.hasEnded }

    /// Whether the condition Ready is true, even if the pod is being deleted.
    public var isReady: Bool { status.readyCondition?.isTrue ?? false }
}
