import Kubernetes
import Wire

/// Computes the status of a deployment.
struct DeploymentStatusBuilder {
    let deployment: AppsV1.Deployment
    let now: Timestamp
    /// The previous status, with the conditions that the step has added.
    let before: AppsV1.DeploymentStatus

    /// - Parameter isRollingOut: Whether to evaluate progress.
    func status(_ plan: RolloutPlan, isRollingOut: Bool) -> AppsV1.DeploymentStatus {
        var status = counts(plan)
        setAvailable(&status)
        guard isRollingOut else { return status }
        setProgressing(&status, subject(plan.new))
        setReplicaFailure(&status, plan)
        return status
    }

    private func counts(_ plan: RolloutPlan) -> AppsV1.DeploymentStatus {
        var status = before
        let sets = plan.all
        func sum(_ part: (AppsV1.ReplicaSet) -> Int) -> Int { sets.map(part).reduce(0, +) }
        status.observedGeneration = deployment.metadata.generation
        status.replicas = sum(\.status.replicas)
        status.updatedReplicas = plan.new?.status.replicas ?? 0
        status.readyReplicas = sum(\.status.readyReplicas)
        status.availableReplicas = sum(\.status.availableReplicas)
        status.unavailableReplicas = max(0, sum(\.size) - status.availableReplicas)
        status.terminatingReplicas = sum { $0.status.terminatingReplicas ?? 0 }
        return status
    }

    private func setAvailable(_ status: inout AppsV1.DeploymentStatus) {
        if status.availableReplicas >= deployment.minAvailable {
            status.setCondition(
                "Available", "True", "MinimumReplicasAvailable",
                "Deployment has minimum availability.", now)
        } else {
            status.setCondition(
                "Available", "False", "MinimumReplicasUnavailable",
                "Deployment does not have minimum availability.", now)
        }
    }

    /// `ReplicaSet "web-5d4f8c7b9"`, or the deployment if it has no set.
    private func subject(_ new: AppsV1.ReplicaSet?) -> String {
        new.map { "ReplicaSet \"\($0.metadata.name)\"" }
            ?? "Deployment \"\(deployment.metadata.name)\""
    }

    private func setProgressing(_ status: inout AppsV1.DeploymentStatus, _ subject: String) {
        guard deployment.hasProgressDeadline else {
            return status.conditions.removeAll { $0.type == "Progressing" }
        }
        let current = status.conditions.find("Progressing")
        let isDone =
            status.replicas == status.updatedReplicas
            && current?.reason == "NewReplicaSetAvailable"
        if isDone { return }
        if deployment.isComplete(status) {
            status.setCondition(
                "Progressing", "True", "NewReplicaSetAvailable",
                "\(subject) has successfully progressed.", now)
        } else if hasProgressed(status) {
            status.setCondition(
                "Progressing", "True", "ReplicaSetUpdated", "\(subject) is progressing.", now,
                evenIfSame: true)
        } else if isOverdue(current) {
            status.setCondition(
                "Progressing", "False", "ProgressDeadlineExceeded",
                "\(subject) has timed out progressing.", now)
        }
    }

    private func hasProgressed(_ status: AppsV1.DeploymentStatus) -> Bool {
        status.updatedReplicas > before.updatedReplicas
            || status.replicas - status.updatedReplicas < before.replicas - before.updatedReplicas
            || status.readyReplicas > before.readyReplicas
            || status.availableReplicas > before.availableReplicas
    }

    private func isOverdue(_ progress: AppsV1.DeploymentCondition?) -> Bool {
        guard let progress, progress.reason != "NewReplicaSetAvailable" else { return false }
        if progress.reason == "ProgressDeadlineExceeded" { return true }
        return deadline(progress).map { $0 < now } ?? false
    }

    private func deadline(_ progress: AppsV1.DeploymentCondition) -> Timestamp? {
        guard let last = progress.lastUpdateTime,
            let seconds = deployment.spec.progressDeadlineSeconds
        else { return nil }
        return last + .seconds(seconds)
    }

    /// Copies the failure condition of a replica set to the deployment. The new set has priority.
    private func setReplicaFailure(_ status: inout AppsV1.DeploymentStatus, _ plan: RolloutPlan) {
        let sets = [plan.new].compactMap { $0 } + plan.old
        let failure = sets.lazy.flatMap(\.status.conditions)
            .findTrue("ReplicaFailure")
        guard let failure else {
            return status.conditions.removeAll { $0.type == "ReplicaFailure" }
        }
        status.setCondition("ReplicaFailure", failure.status, failure.reason, failure.message, now)
    }

    /// The time until the progress deadline; nil if no progress is expected.
    func timeUntilDeadline(_ status: AppsV1.DeploymentStatus) -> Duration? {
        guard deployment.hasProgressDeadline, let progress = status.conditions.find("Progressing"),
            !deployment.isComplete(status), progress.reason != "ProgressDeadlineExceeded",
            progress.reason != "NewReplicaSetAvailable"
        else { return nil }
        return deadline(progress).map { max(.seconds(1), $0 - now + .seconds(1)) }
    }
}

extension AppsV1.DeploymentStatus {
    /// Sets a condition and moves it to the end, unless it already has this status and reason.
    ///
    /// - Parameter evenIfSame: Renews the update time of an equal condition. The progress deadline counts from that
    ///   time.
    mutating func setCondition(
        _ type: String, _ value: String, _ reason: String, _ message: String, _ now: Timestamp,
        evenIfSame: Bool = false
    ) {
        let current = conditions.find(type)
        if !evenIfSame, current?.status == value, current?.reason == reason { return }
        conditions.removeAll { $0.type == type }
        let since = current?.status == value ? current?.lastTransitionTime : nil
        conditions.append(
            AppsV1.DeploymentCondition {
                $0.type = type
                $0.status = value
                $0.lastUpdateTime = now.wholeSeconds
                $0.lastTransitionTime = since ?? now.wholeSeconds
                $0.reason = reason
                $0.message = message
            })
    }
}
