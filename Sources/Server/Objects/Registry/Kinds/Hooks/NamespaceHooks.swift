import Kubernetes
import Wire

struct NamespaceHooks: KindHooks {
    /// A namespace is removed when it is empty: a controller then removes its finalizer.
    func deletion(of object: Message, _ options: DeletionParameters, now: Timestamp) -> DeletionStep? {
        var marked = CoreV1.Namespace(unchecked: object)
        guard !marked.metadata.isBeingDeleted else { return marked.spec.finalizers.isEmpty ? nil : .wait }
        marked.metadata.deletionTimestamp = now
        marked.metadata.finalizers = DeletionStep.finalizers(of: object, options.propagation)
        marked.status.phase = "Terminating"
        return .mark(marked.tree)
    }

    /// A namespace also has finalizers in its spec.
    func isFinalized(_ object: Message) -> Bool? { CoreV1.Namespace(unchecked: object).spec.finalizers.isEmpty }
}
