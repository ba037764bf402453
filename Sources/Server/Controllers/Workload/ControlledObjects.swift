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
        owners = informers.informer(Owner.messageType, .controller, .selector)
        objects = informers.informer(Object.messageType, .controller, .uncontrolledLabel)
    }

    /// Excludes the objects that a controller of another kind has.
    var filter: ObjectFilter {
        ObjectFilter("claimable-by-\(Owner.messageType.kind)", reading: .ownerReferences) { object in
            (object.objectMeta.controllerReference?.kind ?? Owner.messageType.kind) == Owner.messageType.kind
        }
    }

    /// The owners to reconcile after a change of an object: its controller, or those that may adopt it.
    func owners(of change: ObjectChange) -> [ObjectKey] {
        if let old = change.old, let new = change.new, ObjectFields.ownerReferences.isSame(in: old, new) {
            return new.controller(of: Owner.messageType).map { [$0] } ?? keys(selecting: new)
        }
        let controllers = [change.old, change.new].compactMap { $0?.controller(of: Owner.messageType) }
        if !controllers.isEmpty { return Array(Set(controllers)) }
        return change.new.map(keys(selecting:)) ?? []
    }

    /// The number of objects that have the same controller as `object`; 0 if it has none.
    func countControlled(with object: Message) -> Int {
        object.objectMeta.controllerReference.map { objects.count(.controller, $0.uid) } ?? 0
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
        objects.views(Object.self, .uncontrolledLabel, owner.selectorKey.text)
    }

    /// The owners that select an object without a controller.
    private func keys(selecting object: Message) -> [ObjectKey] {
        let metadata = object.objectMeta
        guard owners.hasValues(.selector), metadata.controllerReference == nil else { return [] }
        let labels = metadata.labels
        return owners.candidates(Owner.self, selecting: object)
            .filter { owner in
                // The reconciliation of the owner reports a selector that the API accepted but that is invalid.
                let selector = try? LabelSelector(checked: owner.objectSelector)
                return selector?.matches(labels) ?? false
            }
            .map { ObjectKey(of: $0.tree) }
    }
}
