import APIClient
import Kubernetes
import Wire

/// The object that an owner reference refers to. An owner is in the namespace of its dependent, or is cluster-scoped.
struct OwnerAddress: Hashable, Sendable {
    let type: MessageType
    let key: ObjectKey
    let uid: String

    /// Nil if the reference cannot be resolved: the server has no such kind and the owner's deletion was not observed,
    /// or the owner would be namespaced while the dependent is cluster-scoped, with an empty namespace.
    init?(
        _ reference: MetaV1.OwnerReference, from namespace: String, _ customTypes: CustomTypes = CustomTypes(),
        _ deleted: DeletedOwners = DeletedOwners()
    ) {
        let builtIn = Schema.kind(reference.apiVersion, reference.kind)
        guard let type = builtIn ?? customTypes.type(reference.apiVersion, reference.kind) ?? deleted[reference.uid],
            let resource = type.resource, !(resource.isNamespaced && namespace.isEmpty)
        else { return nil }
        self.type = type
        key = ObjectKey(namespace: resource.isNamespaced ? namespace : "", name: reference.name)
        uid = reference.uid
    }
}

extension OwnerGraph.Node {
    /// Returns whether the reference refers to this object, in any version of its kind.
    func isAt(_ address: OwnerAddress) -> Bool {
        key == address.key && type.kind == address.type.kind && type.group == address.type.group
    }
}
