import Kubernetes
import Wire

struct DefinitionHooks: KindHooks {
    func deletion(of object: Message, _ options: DeletionParameters, now: Timestamp) -> DeletionStep? {
        let definition = ApiextensionsV1.CustomResourceDefinition(unchecked: object)
        return definition.metadata.isBeingDeleted ? nil : .mark(definition.terminating(now).tree)
    }
}

extension ApiextensionsV1.CustomResourceDefinition {
    /// Returns the definition at the start of its deletion. It is removed after a controller has deleted its objects.
    func terminating(_ now: Timestamp) -> ApiextensionsV1.CustomResourceDefinition {
        var marked = self
        marked.metadata.deletionTimestamp = now
        let finalizer = "customresourcecleanup.apiextensions.k8s.io"
        if !marked.metadata.finalizers.contains(finalizer) { marked.metadata.finalizers.append(finalizer) }
        marked.status.conditions.removeAll { $0.type == "Terminating" }
        marked.status.conditions.append(
            ApiextensionsV1.CustomResourceDefinitionCondition {
                $0.type = "Terminating"
                $0.status = "True"
                $0.lastTransitionTime = now
                $0.reason = "InstanceDeletionPending"
                $0.message =
                    "CustomResourceDefinition marked for deletion; CustomResource deletion will "
                    + "begin soon"
            })
        return marked
    }
}
