import APIErrors
import Kubernetes
import Wire

/// Sets the cluster's default storage class on new claims without a class, if there is one.
struct DefaultStorageClass: MutatingPlugin {
    func handles(_ type: MessageType) -> Bool { type === CoreV1.PersistentVolumeClaim.messageType }

    func mutate(_ request: inout AdmissionRequest) throws(APIError) {
        guard request.isCreation, var claim = CoreV1.PersistentVolumeClaim(request.object),
            claim.storageClass == nil,
            let chosen = try request.registry.all(StorageV1.StorageClass.self)
                .defaultClass(marked: DefaultClassMark.storage)
        else { return }
        claim.spec.storageClassName = chosen.metadata.name
        request.object = claim.tree
    }
}

extension Registry {
    /// Returns all objects of a kind. For kinds with few objects.
    func all<Kind: MessageView>(_ kind: Kind.Type) throws(APIError) -> [Kind] {
        var found: [Kind] = []
        try forEach(kind.messageType) { tree in
            if let object = Kind(tree) { found.append(object) }
        }
        return found
    }
}
