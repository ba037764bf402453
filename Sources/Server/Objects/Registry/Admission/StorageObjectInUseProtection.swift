import APIErrors
import Kubernetes
import Validation
import Wire

/// Adds the finalizers that protect volumes, claims and VolumeAttributesClasses in use.
struct StorageObjectInUseProtection: MutatingPlugin {
    private static let types: Set<MessageType> = [
        CoreV1.PersistentVolume.messageType, CoreV1.PersistentVolumeClaim.messageType,
        StorageV1.VolumeAttributesClass.messageType,
    ]

    func handles(_ type: MessageType) -> Bool { Self.types.contains(type) }

    func mutate(_ request: inout AdmissionRequest) throws(APIError) {
        if request.isCreation { ObjectAdmission.addProtectionFinalizer(to: &request.object) }
    }
}
