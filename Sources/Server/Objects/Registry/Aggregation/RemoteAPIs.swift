import APIErrors
import Kubernetes
import Wire

extension Registry {
    /// Keeps the catalog's remote APIs like the APIServices in the store.
    func followRemoteAPIs() throws(APIError) {
        let type = ApiregistrationV1.APIService.messageType
        hub.observe([type]) { [weak self] event in
            guard let self, let (tree, isGone) = event.tree else { return }
            setRemoteAPI(tree, isGone: isGone)
        }
        try load(type) { setRemoteAPI($0, isGone: false) }
    }

    private func setRemoteAPI(_ tree: Message, isGone: Bool) {
        let service = ApiregistrationV1.APIService(unchecked: tree)
        let api = isGone ? nil : RemoteAPI(service)
        if resources.change({ $0.setRemote(api, name: service.metadata.name) }) { remoteChange.ring() }
    }
}
