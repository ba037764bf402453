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

    init(_ policy: MartletSchedulingV1.SchedulingPolicy?) {
        let spec: MartletSchedulingV1.RebalanceSpec? = policy?.spec.rebalance
        mode = spec.flatMap { Mode(rawValue: $0.mode) } ?? .off
        evictionsPerHourMax = max(0, spec?.maxEvictionsPerHour ?? Self.defaultEvictionsPerHour)
        evictionsPerNodeMax = spec?.maxEvictionsPerNode
        strategy = RequestedStrategies(inUseBy: policy)
    }
}
