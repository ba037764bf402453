import Kubernetes
import Wire

extension BuiltInObject {
    /// The policy with the name of the scheduler's strategy.
    static let schedulingPolicy = BuiltInObject(
        MartletSchedulingV1.SchedulingPolicy {
            $0.metadata.name = "default"
            $0.spec.strategy = "spread"
        })
}
