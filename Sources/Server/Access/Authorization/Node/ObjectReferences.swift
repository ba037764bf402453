import Kubernetes
import Wire

/// The secrets that a node needs for a volume, by namespace and name.
struct VolumeReferences {
    struct Secret: Hashable {
        let namespace: String
        let name: String
    }

    private(set) var secrets: Set<Secret> = []

    init(_ volume: CoreV1.PersistentVolume) {
        guard let claim = volume.spec.claimRef else { return }
        look(at: volume.spec.tree, claim.namespace)
    }

    /// A secret without a namespace is in the claim's namespace. Secrets that only controllers use are skipped.
    private mutating func look(at message: Message, _ namespace: String) {
        message.forEachField { field, value in
            guard case .message(let inner) = value, field.name != "claimRef",
                !field.name.hasPrefix("controller")
            else { return }
            if let secret = CoreV1.SecretReference(inner) {
                insert(secret.namespace, secret.name, else: namespace)
            } else if let secret = CoreV1.ObjectReference(inner) {
                insert(secret.namespace, secret.name, else: namespace)
            } else if let file = CoreV1.AzureFilePersistentVolumeSource(inner) {
                insert(file.secretNamespace ?? "", file.secretName, else: namespace)
            } else {
                look(at: inner, namespace)
            }
        }
    }

    private mutating func insert(_ given: String, _ name: String, else namespace: String) {
        secrets.insert(Secret(namespace: given.isEmpty ? namespace : given, name: name))
    }
}
