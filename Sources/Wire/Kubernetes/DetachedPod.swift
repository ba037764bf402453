import Wire

/// A pod that a move has taken out of its ReplicaSet, so that the ReplicaSet starts a replacement while the pod still
/// serves. Its controller is the Deployment.
package struct DetachedPod: Sendable {
    /// Begins with the ReplicaSet's name and UID, separated by spaces.
    package static let annotation: String = "scheduling.martlet.dev/detached"
    /// The run that moves the pod changes this annotation every few seconds.
    package static let leaseAnnotation: String = "scheduling.martlet.dev/renewed"
    /// Lets a run list the detached pods.
    package static let label: String = "scheduling.martlet.dev/mover"

    package let pod: CoreV1.Pod
    package let setName: String
    package let setUID: String

    /// Returns nil unless the pod is detached and not terminating.
    package init?(_ pod: CoreV1.Pod) {
        guard let words = pod.metadata.annotation(Self.annotation)?.split(separator: " "), words.count >= 2,
            pod.metadata.controllerReference?.kind == "Deployment", !pod.metadata.isBeingDeleted
        else { return nil }
        self.pod = pod
        setName = String(words[0])
        setUID = String(words[1])
    }

    package var lease: String { pod.metadata.annotation(Self.leaseAnnotation) ?? "" }

    /// The pod with its ReplicaSet as the controller, and without the marks of the move.
    package var returned: CoreV1.Pod {
        var result: CoreV1.Pod = pod
        result.metadata.labels[Self.label] = nil
        result.metadata.annotations[Self.annotation] = nil
        result.metadata.annotations[Self.leaseAnnotation] = nil
        // Blocking the owner's deletion would need a further permission on some clusters.
        let set = MetaV1.OwnerReference {
            $0.apiVersion = "apps/v1"
            $0.kind = "ReplicaSet"
            $0.name = setName
            $0.uid = setUID
            $0.controller = true
        }
        result.metadata.ownerReferences = pod.metadata.ownerReferences.filter { !$0.isController } + [set]
        return result
    }
}
