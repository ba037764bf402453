import Kubernetes
import Wire

// The discovery entries of one resource and its subresources.

extension MessageType {
    /// The resource and its subresources, for a list of resources.
    ///
    /// - Parameter storage: The type in which its objects are stored.
    func apiResources(storedAs storage: MessageType) -> [MetaV1.APIResource] {
        guard let resource else { return [] }
        let own = MetaV1.APIResource {
            $0.name = resource.name
            $0.singularName = resource.singular
            $0.namespaced = resource.isNamespaced
            $0.kind = kind
            $0.verbs = resource.verbs
            $0.shortNames = resource.shortNames
            $0.categories = resource.categories
            $0.storageVersionHash = resource.isStored ? storage.storageVersionHash : ""
        }
        return [own]
            + subresources(of: resource).map { sub in
                MetaV1.APIResource {
                    $0.name = "\(resource.name)/\(sub.name)"
                    $0.namespaced = resource.isNamespaced
                    $0.group = sub.group ?? ""
                    $0.version = sub.version ?? ""
                    $0.kind = sub.kind
                    $0.verbs = sub.verbs
                }
            }
    }

    /// The resource with its subresources, for the aggregated document.
    var aggregated: ApidiscoveryV2.APIResourceDiscovery? {
        guard let resource else { return nil }
        return ApidiscoveryV2.APIResourceDiscovery {
            $0.resource = resource.name
            $0.responseKind = MetaV1.GroupVersionKind { $0.kind = kind }
            $0.scope = resource.isNamespaced ? "Namespaced" : "Cluster"
            $0.singularResource = resource.singular
            $0.verbs = resource.verbs
            $0.shortNames = resource.shortNames
            $0.categories = resource.categories
            $0.subresources = subresources(of: resource).map { sub in
                ApidiscoveryV2.APISubresourceDiscovery {
                    $0.subresource = sub.name
                    $0.responseKind = MetaV1.GroupVersionKind {
                        $0.group = sub.group ?? ""
                        $0.version = sub.version ?? ""
                        $0.kind = sub.kind
                    }
                    $0.verbs = sub.verbs
                }
            }
        }
    }
}

extension MessageType {
    /// As in Kubernetes, a custom kind has `status` before `scale`.
    private func subresources(of resource: Resource) -> [Resource.Subresource] {
        isCustom ? resource.subresources : resource.subresources.sorted { $0.name.precedes($1.name) }
    }
}

extension Resource {
    /// Whether objects are stored. Reviews and bindings are not; component statuses are computed.
    fileprivate var isStored: Bool { verbs.contains("create") && verbs.contains("get") }
}
