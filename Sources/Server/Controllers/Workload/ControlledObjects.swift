import APIClient
import APIErrors
import Kubernetes
import Wire

/// Objects of one kind and their controllers of another kind, from the informers: the pods of replica sets, the replica
/// sets of deployments.
struct ControlledObjects<Owner: SelectingKind, Object: MessageView>: Sendable {
    let owners: Informer
    let objects: Informer

    init(_ informers: InformerSet) {
        owners = informers.informer(Owner.messageType, .controller)
        objects = informers.informer(Object.messageType, .controller, .uncontrolledLabel)
    }

    /// Objects that name `owner` as their controller.
    func controlled(by owner: Owner) -> [Object] {
        objects.views(Object.self, .controller, owner.tree.objectMeta.uid)
    }

    /// The digests of the pods that name `owner` as their controller.
    func digests(by owner: Owner) -> [PodDigest] where Object == CoreV1.Pod {
        objects.digests(PodDigest.self, .controller, owner.tree.objectMeta.uid)
    }

    /// Objects without a controller that `owner` may select. Not all of them match its selector.
    func orphans(for owner: Owner) -> [Object] {
        let labels = owner.objectSelector?.matchLabels ?? [:]
        let key = SelectorKey(owner.tree.objectMeta.namespace, selector: labels, in: .uncontrolledLabel, of: objects)
        return objects.objects(.uncontrolledLabel, key.text) { $0.objectMeta.labels.contains(all: labels) }
            .map(Object.init(unchecked:))
    }
}
