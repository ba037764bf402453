import APIClient
import Kubernetes
import Wire

/// An object that a controller can own.
protocol Claimable: Sendable {
    var tree: Message { get set }
    var labels: [String: String] { get }
    /// Nil unless it is known already.
    var labelsHash: Int? { get }
    var isBeingDeleted: Bool { get }
}

extension Claimable where Self: MessageView {
    var labels: [String: String] { tree.objectMeta.labels }
    var labelsHash: Int? { nil }
    var isBeingDeleted: Bool { tree.objectMeta.isBeingDeleted }
}

extension CoreV1.Pod: Claimable {}
extension AppsV1.ReplicaSet: Claimable {}
extension AppsV1.ControllerRevision: Claimable {}

/// The objects that belong to an owner, according to their owner references and its selector.
struct Claim<Object: Claimable>: Sendable {
    /// Selected objects that the owner controls, now or after ``writes``.
    var owned: [Object] = []
    /// Adoptions of selected objects without a controller, and releases of objects that are no longer selected.
    var writes: [Write] = []
    /// Added to adopted objects and removed from released ones.
    private let finalizer: String?

    /// - Parameters:
    ///   - controlled: Objects that name `owner` as their controller.
    ///   - orphans: Objects of the namespace that have no controller.
    ///   - finalizer: The finalizer of all objects that the owner controls.
    init(
        of owner: Message, selector: LabelSelector, controlled: [Object], orphans: [Object],
        finalizer: String? = nil
    ) {
        self.finalizer = finalizer
        let isOwnerGoing = owner.objectMeta.isBeingDeleted
        // An owner that is being deleted must still remove its finalizers.
        guard isOwnerGoing || Budget.spend(steps: selector.steps(toMatch: controlled.count + orphans.count)) else {
            return
        }
        var isSelected = LabelTest { selector.matches($0) }
        owned.reserveCapacity(controlled.count)
        for object in controlled {
            if isSelected(object) {
                owned.append(object)
            } else if !isOwnerGoing {
                release(object, from: owner)
            }
        }
        guard !isOwnerGoing else { return }
        for object in orphans {
            guard selector.matches(object.labels), !object.isBeingDeleted else { continue }
            adopt(object, by: owner)
        }
    }

    private mutating func adopt(_ object: Object, by owner: Message) {
        var (object, tree) = (object, object.tree)
        // The object may already name the owner, though not as its controller.
        tree.objectMeta.ownerReferences.removeAll { $0.uid == owner.objectMeta.uid }
        tree.objectMeta.ownerReferences.append(MetaV1.OwnerReference(controller: owner))
        if let finalizer, !tree.objectMeta.finalizers.contains(finalizer) {
            tree.objectMeta.finalizers.append(finalizer)
        }
        object.tree = tree
        owned.append(object)
        writes.append(.setOwners(tree))
    }

    private mutating func release(_ object: Object, from owner: Message) {
        var tree = object.tree
        tree.objectMeta.ownerReferences.removeAll { $0.uid == owner.objectMeta.uid }
        if let finalizer { tree.objectMeta.finalizers.removeAll { $0 == finalizer } }
        writes.append(.setOwners(tree))
    }
}

extension Patch {
    /// A patch that sets the owners and finalizers of `object` to its current values. Fails if the object has changed
    /// on the server.
    init(ownersOf object: Message) {
        let metadata = object.objectMeta
        let owners = metadata.ownerReferences.map { owner in
            String(decoding: ObjectCodec.encode(owner.tree, .json), as: UTF8.self)
        }
        // Finalizers are qualified names, which need no escaping.
        let finalizers = metadata.finalizers.map { "\"\($0)\"" }
        self.init(
            .merge,
            json: """
                {"metadata":{"resourceVersion":"\(metadata.resourceVersion)",\
                "ownerReferences":[\(owners.joined(separator: ","))],\
                "finalizers":[\(finalizers.joined(separator: ","))]}}
                """)
    }
}
