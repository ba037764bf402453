import APIClient
import Kubernetes
import Wire

extension CoreV1.Pod {
    /// When the pod became ready.
    var readySince: Timestamp? {
        status.readyCondition.flatMap { $0.isTrue ? $0.lastTransitionTime : nil }
    }

    /// The condition with the reason why a controller ends the pod.
    func disruptionTarget(
        _ reason: String, _ message: String, now: Timestamp
    ) -> CoreV1.PodCondition {
        let current = status.conditions.find("DisruptionTarget")
        let since = current?.isTrue == true ? current?.lastTransitionTime : nil
        return CoreV1.PodCondition {
            $0.type = "DisruptionTarget"
            $0.observedGeneration = metadata.generation
            $0.status = "True"
            $0.lastTransitionTime = since ?? now.wholeSeconds
            $0.reason = reason
            $0.message = message
        }
    }

    /// Whether the pod is being deleted, and has neither a grace period nor finalizers left.
    var isBeingRemoved: Bool {
        metadata.deletionGracePeriodSeconds == 0 && metadata.isBeingDeleted && metadata.finalizers.isEmpty
    }

    /// How long to leave a pod to the API server, which removes it right after it has stored a grace period of 0. Nil
    /// for other pods, and if that removal must have failed.
    package func timeForRemoval(at now: Timestamp) -> Duration? {
        guard isBeingRemoved, let marked = metadata.deletionTimestamp else { return nil }
        let (waited, timeMax) = (now - marked, Duration.seconds(5))
        // The server's clock may be ahead of this one.
        return (.zero - timeMax..<timeMax).contains(waited) ? timeMax - waited : nil
    }

    /// The numbers of its ports by name and protocol.
    var namedPorts: [[String]: Int] {
        let spec: CoreV1.PodSpec = spec
        let ports = (spec.containers + spec.initContainers.filter(\.isSidecar)).flatMap(\.ports)
        return Dictionary(ports.filter { !$0.name.isEmpty }.map { ([$0.name, $0.protocol], $0.containerPort) }) {
            first, _ in first
        }
    }

    /// The highest restart count of its containers.
    var restartsMax: Int { status.containerStatuses.map(\.restartCount).max() ?? 0 }

    /// The highest restart count of its sidecars, which are restartable init containers.
    var sidecarRestartsMax: Int {
        let names = Set(spec.initContainers.filter { $0.isSidecar }.map(\.name))
        return status.initContainerStatuses.filter { names.contains($0.name) }
            .map(\.restartCount).max() ?? 0
    }
}
