import Kubernetes
import Wire

/// What a SchedulingPolicy asks of rebalancing. A change makes a plan invalid.
struct RebalanceRequest: Equatable, Sendable {
    enum Mode: String, Sendable {
        case off = "Off"
        case plan = "Plan"
        case apply = "Apply"
    }

    static let defaultEvictionsPerHour = 60

    var mode: Mode
    var evictionsPerHourMax: Int
    var evictionsPerNodeMax: Int?
    var strategy: RequestedStrategies
    /// Whether the policy names a new strategy that is neither loaded nor refused yet. No plan is made meanwhile.
    var awaitsStrategy: Bool

    init(_ policy: MartletSchedulingV1.SchedulingPolicy?) {
        let spec: MartletSchedulingV1.RebalanceSpec? = policy?.spec.rebalance
        mode = spec.flatMap { Mode(rawValue: $0.mode) } ?? .off
        evictionsPerHourMax = max(0, spec?.maxEvictionsPerHour ?? Self.defaultEvictionsPerHour)
        evictionsPerNodeMax = spec?.maxEvictionsPerNode
        strategy = RequestedStrategies(inUseBy: policy)
        awaitsStrategy =
            strategy != RequestedStrategies(policy) && policy?.status.observedGeneration != policy?.metadata.generation
    }
}
