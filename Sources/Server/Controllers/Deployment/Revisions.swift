import Kubernetes
import Wire

/// Annotations that a deployment writes to its replica sets.
enum DeploymentAnnotation {
    static let revision = "deployment.kubernetes.io/revision"
    static let revisionHistory = "deployment.kubernetes.io/revision-history"
    static let desiredReplicas = "deployment.kubernetes.io/desired-replicas"
    static let maxReplicas = "deployment.kubernetes.io/max-replicas"
    static let rollbackTo: String = "deprecated.deployment.rollback.to"
    /// Annotations that are not copied from a deployment to its replica sets.
    static let ownOnly: Set<String> = [
        "kubectl.kubernetes.io/last-applied-configuration", revision, revisionHistory,
        desiredReplicas, maxReplicas, rollbackTo,
    ]
    /// Maximum size in bytes of the revision history of a replica set.
    static let historyBytesMax = 2000
}

extension AppsV1.ReplicaSet {
    /// The revision number of the template in the deployment's history; 0 if it has none. Any client can write the
    /// annotation, so the largest number must leave space for one more.
    var revision: Int {
        let number = metadata.annotations[DeploymentAnnotation.revision].flatMap { Int($0) } ?? 0
        return min(number, Int.max - 1)
    }

    /// The size of the deployment when the set was last scaled.
    var desiredReplicas: Int? {
        metadata.annotations[DeploymentAnnotation.desiredReplicas].flatMap { Int($0) }
    }

    /// The size of the deployment and its surge when the set was last scaled.
    var maxReplicas: Int? {
        metadata.annotations[DeploymentAnnotation.maxReplicas].flatMap { Int($0) }
    }

    mutating func recordSizes(of deployment: AppsV1.Deployment) {
        metadata.annotations[DeploymentAnnotation.desiredReplicas] = String(deployment.wanted)
        metadata.annotations[DeploymentAnnotation.maxReplicas] =
            String(deployment.wanted + deployment.maxSurge)
    }

    mutating func copyAnnotations(of deployment: AppsV1.Deployment) {
        let copied = deployment.metadata.annotations.filter { !DeploymentAnnotation.ownOnly.contains($0.key) }
        metadata.annotations.merge(copied) { $1 }
    }

    /// Makes the set the newest of the history, and records its previous revisions.
    mutating func raise(toRevision number: Int) {
        let before = revision
        guard before < number else { return }
        metadata.annotations[DeploymentAnnotation.revision] = String(number)
        guard before > 0 else { return }
        let key = DeploymentAnnotation.revisionHistory
        let past = (metadata.annotations[key] ?? "").split(separator: ",").map(String.init)
        var history = (past + [String(before)])[...]
        var bytes = history.joined(separator: ",").utf8.count
        while bytes > DeploymentAnnotation.historyBytesMax { bytes -= history.removeFirst().utf8.count + 1 }
        metadata.annotations[key] = history.joined(separator: ",")
    }
}
