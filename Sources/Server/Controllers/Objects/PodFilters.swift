import APIClient
import Kubernetes
import Wire

/// Most pods pass none of these filters, so their changes cost nothing in the controllers that use them.
extension ObjectFilter {
    /// Pods with a volume claim, or with a disk that a CSI driver provides.
    static let podsWithStorage: ObjectFilter = pods(
        "storage", reading: ObjectFields("spec.volumes", of: CoreV1.Pod.messageType)
    ) { pod in
        pod.spec.volumes.contains { volume in
            let source: CoreV1.VolumeSource = volume.volumeSource
            // Nearly every pod has the projected volume with its token.
            guard source.projected == nil else { return false }
            return volume.claimName(inPod: pod.metadata.name) != nil
                || source.migrated(name: volume.name, inNamespace: pod.metadata.namespace) != nil
        }
    }

    /// Pods with resource claims.
    static let podsWithDevices: ObjectFilter = pods(
        "devices",
        reading: ObjectFields(
            "spec.resourceClaims", "status.resourceClaimStatuses", "status.extendedResourceClaimStatus",
            of: CoreV1.Pod.messageType)
    ) { pod in
        !pod.spec.resourceClaims.isEmpty || !pod.claimNames.isEmpty
    }

    static let podsInGroups: ObjectFilter = pods(
        "group", reading: ObjectFields("spec.schedulingGroup", of: CoreV1.Pod.messageType)
    ) { $0.spec.schedulingGroup != nil }

    static let podsBeingDeleted: ObjectFilter = pods(
        "deleted", reading: ObjectFields("metadata.deletionTimestamp", of: CoreV1.Pod.messageType)
    ) { $0.metadata.isBeingDeleted }

    static let disruptionTargets: ObjectFilter = pods(
        "disruption", reading: ObjectFields("status.conditions", of: CoreV1.Pod.messageType)
    ) { $0.status.conditions.find("DisruptionTarget") != nil }

    /// Pods with the finalizer of the Job controller.
    static let trackedPods: ObjectFilter = pods(
        "tracked", reading: ObjectFields("metadata.finalizers", of: CoreV1.Pod.messageType)
    ) { $0.isTracked }

    static func pods(
        _ name: String, reading inputs: ObjectFields, passes: @escaping @Sendable (CoreV1.Pod) -> Bool
    ) -> ObjectFilter {
        ObjectFilter(name, reading: inputs) { passes(CoreV1.Pod(unchecked: $0)) }
    }
}
