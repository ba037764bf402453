import APIErrors
import Kubernetes
import Validation
import Wire

/// Adds the finalizer that keeps a PodGroup as long as it has pods.
struct PodGroupProtection: MutatingPlugin {
    func handles(_ type: MessageType) -> Bool { type === SchedulingV1alpha2.PodGroup.messageType }

    func mutate(_ request: inout AdmissionRequest) throws(APIError) {
        if request.isCreation { ObjectAdmission.addProtectionFinalizer(to: &request.object) }
    }
}
