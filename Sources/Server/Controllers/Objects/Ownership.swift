import APIClient
import Kubernetes
import Wire

extension MetaV1.OwnerReference {
    /// A reference to the object that controls another.
    init(controller owner: Message) {
        let metadata = owner.objectMeta
        self.init {
            $0.apiVersion = owner.type.apiVersion
            $0.kind = owner.type.kind
            $0.name = metadata.name
            $0.uid = metadata.uid
            $0.controller = true
            $0.blockOwnerDeletion = true
        }
    }
}

extension Message {
    /// Namespace and name of the controller of this object, if it is of this kind; nil otherwise.
    func controller(of kind: MessageType) -> ObjectKey? {
        let metadata = objectMeta
        guard let owner = metadata.controllerReference, owner.kind == kind.kind,
            owner.apiVersion == kind.apiVersion
                || owner.apiVersion.split(separator: "/").dropLast().joined() == kind.group
        else { return nil }
        return ObjectKey(namespace: metadata.namespace, name: owner.name)
    }
}
