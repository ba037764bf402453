import Kubernetes
import Wire

extension BuiltInObject {
    /// The priority classes of Kubernetes' system components.
    static let priorityClasses = [
        (
            "system-cluster-critical", 2_000_000_000,
            "Used for system critical pods that must run in the cluster, but can be moved to another node if necessary."
        ),
        (
            "system-node-critical", 2_000_001_000,
            "Used for system critical pods that must not be moved from their current node."
        ),
    ].map { name, value, text in
        BuiltInObject(
            SchedulingV1.PriorityClass {
                $0.metadata.name = name
                $0.value = value
                $0.description = text
            })
    }
}
