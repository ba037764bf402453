import APIErrors
import Kubernetes
import Wire

/// Refuses to expand a claim that is not bound, or whose storage class does not allow expansion.
struct PersistentVolumeClaimResize: AdmissionPlugin {
    func handles(_ type: MessageType) -> Bool { type === CoreV1.PersistentVolumeClaim.messageType }

    func validate(_ request: AdmissionRequest) throws(APIError) {
        guard request.verb == .update, request.subresource == nil,
            let claim = CoreV1.PersistentVolumeClaim(request.object),
            let old = request.old.flatMap({ CoreV1.PersistentVolumeClaim($0) }),
            claim.requestedStorage.compare(old.requestedStorage) > 0
        else { return }
        guard old.status.phase == "Bound" else {
            throw request.refusal("Only bound persistent volume claims can be expanded")
        }
        guard try isExpandable(claim, old, request.registry) else {
            throw request.refusal(
                "only dynamically provisioned pvc can be resized and the storageclass that provisions "
                    + "the pvc must support resize")
        }
    }

    private func isExpandable(
        _ claim: CoreV1.PersistentVolumeClaim, _ old: CoreV1.PersistentVolumeClaim, _ registry: Registry
    ) throws(APIError) -> Bool {
        guard let name = claim.storageClass, !name.isEmpty, name == old.storageClass else { return false }
        let storageClass: StorageV1.StorageClass? = try registry.find(namespace: nil, name: name)
        return storageClass?.allowVolumeExpansion == true
    }
}
