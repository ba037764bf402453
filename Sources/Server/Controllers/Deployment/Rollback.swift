import APIClient
import APIErrors
import Kubernetes
import Wire

// Old API versions had the field `spec.rollbackTo`. Its annotation still works.

extension AppsV1.Deployment {
    /// The revision to roll back to, where 0 means the previous one. Other text counts as a revision that does not exist,
    /// so that it is removed: kube-apiserver cannot read a Deployment that has it.
    var rollbackRevision: Int? {
        metadata.annotation(DeploymentAnnotation.rollbackTo).flatMap { $0.isEmpty ? nil : Int($0) ?? .max }
    }

    /// Returns the update that takes the template and the annotations of a revision, and ends the request in any case.
    ///
    /// - Parameter sets: With the one that has the deployment's template.
    func rollback(to requested: Int, among sets: [AppsV1.ReplicaSet]) -> Write {
        var changed: AppsV1.Deployment = self
        changed.metadata.annotations[DeploymentAnnotation.rollbackTo] = nil
        func update(_ severity: EventNote.Severity, _ reason: String, _ message: String) -> Write {
            .update(changed.tree, [EventNote(severity, about: CoreV1.ObjectReference(to: tree), reason, message)])
        }
        let revision: Int = requested != 0 ? requested : sets.map(\.revision).sorted().dropLast().last ?? 0
        guard revision != 0, let set = sets.first(where: { $0.revision == revision }) else {
            let missing: String = revision == 0 ? "last revision" : "the revision to rollback to"
            return update(.warning, "DeploymentRollbackRevisionNotFound", "Unable to find \(missing).")
        }
        let name: String = metadata.name.quoted
        guard !set.hasTemplate(of: self) else {
            return update(
                .warning, "DeploymentRollbackTemplateUnchanged",
                "The rollback revision contains the same template as current deployment \(name)")
        }
        changed.spec.template = set.spec.template
        changed.spec.template.metadata.labels[PodTemplateHash.label] = nil
        let own: [String: String] = changed.metadata.annotations.filter {
            DeploymentAnnotation.ownOnly.contains($0.key)
        }
        changed.metadata.annotations = set.metadata.annotations
            .filter { !DeploymentAnnotation.ownOnly.contains($0.key) }.merging(own) { $1 }
        return update(.normal, "DeploymentRollback", "Rolled back deployment \(name) to revision \(revision)")
    }
}
