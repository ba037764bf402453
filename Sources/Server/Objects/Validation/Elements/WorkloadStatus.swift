internal import Kubernetes
internal import Wire

/// Checks of the status of workload kinds, which controllers write.
enum WorkloadStatus {
    static let total = "cannot be greater than status.replicas"

    /// Checks the number of hash collisions of revision names, which never decreases.
    static func collisions(_ new: Int?, _ old: Int?, _ errors: inout ErrorCollector) {
        if let old, new ?? -1 < old {
            errors.invalid("status.collisionCount", new ?? 0, "cannot be decremented")
        }
    }
}
