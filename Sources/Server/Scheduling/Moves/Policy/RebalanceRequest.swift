import APIErrors
import Kubernetes
import Scheduler
import SchedulerEngine
import Wire

/// What a SchedulingPolicy asks of rebalancing. A change makes a plan invalid.
struct RebalanceRequest: Equatable, Sendable {
    enum Mode: String, Sendable {
        case off = "Off"
        case plan = "Plan"
        case apply = "Apply"
    }

    static let defaultEvictionsPerHour = 60
    static let defaultProbation = Duration.seconds(30)

    var mode: Mode
    var evictionsPerHourMax: Int
    var evictionsPerNodeMax: Int?
    var strategy: RequestedStrategies
    /// Whether the policy names a strategy that is not active. A plan with another one was not reviewed.
    var awaitsStrategy: Bool
    var options = PlanOptions()
    var windows: [MartletSchedulingV1.RebalanceWindow]
    /// The only moves that may run; nil to make plans.
    var reviewedMoves: [PodMove]?
    var surgesOnCordon: Bool
    var probation: Duration = defaultProbation
    var generation: Int
    /// Why the spec is invalid, which a CRD cannot always check.
    var problem: String?

    init(_ policy: MartletSchedulingV1.SchedulingPolicy?) {
        let spec: MartletSchedulingV1.RebalanceSpec? = policy?.spec.rebalance
        mode = spec.flatMap { Mode(rawValue: $0.mode) } ?? .off
        evictionsPerHourMax = max(0, spec?.maxEvictionsPerHour ?? Self.defaultEvictionsPerHour)
        evictionsPerNodeMax = spec?.maxEvictionsPerNode
        strategy = RequestedStrategies(inUseBy: policy)
        awaitsStrategy = !RequestedStrategies.isNamedOneActive(in: policy)
        windows = spec?.windows ?? []
        reviewedMoves = spec?.plan?.moves.map { PodMove($0) }
        surgesOnCordon = spec?.surgeOnCordon ?? false
        generation = policy?.metadata.generation ?? 0
        if let text = spec?.probation {
            let nanoseconds: Int64 = (try? GoDuration(parsing: text))?.nanoseconds ?? -1
            probation = .nanoseconds(max(0, nanoseconds))
            if nanoseconds < 0 { problem = "spec.rebalance.probation must be a non-negative duration" }
        }
        do throws(APIError) { options = try PlanOptions(spec?.options, at: "spec.rebalance.options") } catch {
            problem = error.message
        }
    }
}
