import Wire

/// The built-in kinds that kube-apiserver stores, and how it stores them.
enum StoredKinds {
    typealias Collection = EtcdKeys.Collection

    /// The type in which both stores have the objects of a resource.
    static let types: [Collection: MessageType] = {
        var types: [Collection: MessageType] = [:]
        for type in Schema.resourceTypes {
            guard let resource = type.resource, resource.verbs.contains("get"),
                !["events.k8s.io", "metrics.k8s.io"].contains(type.group)
            else { continue }
            let collection = Collection(group: type.group.isEmpty ? "core" : type.group, resource: resource.name)
            if let known = types[collection], type.version < known.version { continue }
            types[collection] = type
        }
        return types
    }()

    /// Where etcd has the objects of a resource, below the prefix.
    ///
    /// - Source: SpecialDefaultResourcePrefixes in pkg/kubeapiserver/default_storage_factory_builder.go.
    static let folders: [Collection: String] = {
        let exceptions = [
            "core/replicationcontrollers": "controllers", "core/endpoints": "services/endpoints",
            "core/nodes": "minions", "core/services": "services/specs", "networking.k8s.io/ingresses": "ingress",
        ]
        return types.reduce(into: [:]) { folders, entry in
            let isByGroup = writtenInJSON.contains(entry.key.group) || entry.key.group.hasSuffix(".martlet.dev")
            // Kubernetes computes the others for each request, and never looks there.
            let isStored = entry.value.resource?.verbs.contains("create") == true
            folders[entry.key] =
                exceptions["\(entry.key)"]
                ?? (isByGroup ? "\(entry.key)" : isStored ? entry.key.resource : "martlet/\(entry.key.resource)")
        }
    }()

    static let collections = Dictionary(uniqueKeysWithValues: folders.map { ($0.value, $0.key) })

    /// Groups whose servers in kube-apiserver store JSON, in a folder with the group's name.
    static let writtenInJSON: Set = ["apiextensions.k8s.io", "apiregistration.k8s.io"]

    /// Kinds that v1.36 still writes in an earlier version, which has the same form.
    ///
    /// - Source: NewStorageFactoryConfigEffectiveVersion in the same file.
    static let writtenVersions = [
        "MutatingAdmissionPolicy": "admissionregistration.k8s.io/v1beta1",
        "MutatingAdmissionPolicyBinding": "admissionregistration.k8s.io/v1beta1",
    ]
}
