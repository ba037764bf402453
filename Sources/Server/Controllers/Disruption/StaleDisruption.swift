import Kubernetes
import Wire

/// Resets the condition DisruptionTarget of pods that were not deleted as expected.
enum StaleDisruption {
    /// How long after the condition was set a pod is expected to be marked for deletion.
    static let timeout = Duration.seconds(120)

    /// Returns whether the condition must be reset if the pod is not deleted. Conditions that a node sets stay, because
    /// it may need longer to end a pod.
    static func concerns(_ pod: CoreV1.Pod) -> Bool {
        guard let condition = pod.status.conditions.find("DisruptionTarget") else { return false }
        return condition.isTrue && condition.reason != "TerminationByKubelet"
            && pod.isActive
    }

    static func decide(_ pod: CoreV1.Pod, now: Timestamp) -> Decision {
        let index = pod.status.conditions.firstIndex { $0.type == "DisruptionTarget" }
        guard concerns(pod), let index else { return Decision() }
        let since = pod.status.conditions[index].lastTransitionTime ?? now
        let pause = since + timeout - now
        if pause > .zero { return Decision(requeueAfter: pause) }
        var reset = pod
        reset.status.conditions[index] = CoreV1.PodCondition {
            $0.type = "DisruptionTarget"
            $0.observedGeneration = pod.metadata.generation
            $0.status = "False"
            $0.lastTransitionTime = now.wholeSeconds
        }
        return Decision(writes: [.updatePart(reset.tree, "status")])
    }
}
