import Kubernetes
import Wire

extension BuiltInObject {
    /// The default storage class of a cluster with simulated nodes.
    ///
    /// - Parameter provisioner: Creates the volumes. A controller with this name runs in every cluster.
    static func storageClass(provisioner: String) -> BuiltInObject {
        BuiltInObject(
            StorageV1.StorageClass {
                $0.metadata.name = "standard"
                $0.metadata.annotations = ["storageclass.kubernetes.io/is-default-class": "true"]
                $0.provisioner = provisioner
                $0.reclaimPolicy = "Delete"
                $0.volumeBindingMode = "Immediate"
                $0.allowVolumeExpansion = true
            })
    }
}
