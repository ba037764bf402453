import Kubernetes
import Wire

/// Computes the number of replicas for a metric with one value, which is not measured for each pod.
struct TotalComparison: Sendable {
    struct Result: Sendable {
        let replicas: Int
        let status: AutoscalingV2.MetricValueStatus
    }

    /// In thousandths, as the target.
    let value: SaturatingInt
    let target: SaturatingInt
    /// Whether the target is the value for each replica.
    let isAverage: Bool
    /// Replicas that the scale target wants.
    let current: Int
    /// Replicas that it has.
    let statusReplicas: Int
    let pods: [CoreV1.Pod]
    let tolerance: Tolerance

    func result() throws(MetricError) -> Result {
        let wanted = Double(max(1, target))
        guard isAverage else {
            return Result(
                replicas: try replicas(Double(value) / wanted),
                status: AutoscalingV2.MetricValueStatus { $0.value = Quantity(milli: Int(value)) })
        }
        let count = max(1, statusReplicas)
        let isClose = tolerance.contains(Double(value) / (wanted * Double(count)))
        // The average of a saturated value is unknown.
        let average: SaturatingInt = value == .max ? .max : SaturatingInt((Double(value) / Double(count)).rounded(.up))
        return Result(
            replicas: isClose ? statusReplicas : Self.whole(Double(value) / wanted),
            status: AutoscalingV2.MetricValueStatus { $0.averageValue = Quantity(milli: Int(average)) })
    }

    /// The replicas of which the ready ones have to change by `ratio`.
    private func replicas(_ ratio: Double) throws(MetricError) -> Int {
        if current == 0 { return Self.whole(ratio) }
        if tolerance.contains(ratio) { return current }
        guard !pods.isEmpty else {
            throw MetricError(
                "unable to calculate ready pods: no pods returned by selector while calculating replica count")
        }
        let ready = pods.count { pod in
            pod.status.phase == "Running" && pod.isReady
        }
        return Self.whole(ratio * Double(ready))
    }

    private static func whole(_ number: Double) -> Int { Int(replicas: number.rounded(.up)) }
}
