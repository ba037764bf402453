import Kubernetes
import SchedulerEngine
import Wire

/// Predicts whether a HorizontalPodAutoscaler would scale up because of an extra pod.
///
/// It multiplies the ratio of each metric to its target by the number of pods, and counts the extra pod. That pod is
/// assumed to use as much as the others, which is true of memory and overestimates CPU.
struct ObservedAutoscaling: Sendable {
    /// Time that a new autoscaler has to find its metrics. One that finds none does not scale.
    private static let startSeconds: SaturatingInt = 90

    /// nil if it scales another kind.
    let deployment: PodName?
    private let replicasMax: Int
    /// The largest ratio of the metrics that depend on the number of pods.
    private let ratio: Double
    /// Since when it has lacked a metric; nil if it has all.
    private let blindSinceSeconds: Int64?

    init(_ autoscaler: AutoscalingV2.HorizontalPodAutoscaler) {
        let spec: AutoscalingV2.HorizontalPodAutoscalerSpec = autoscaler.spec
        let target: AutoscalingV2.CrossVersionObjectReference = spec.scaleTargetRef
        deployment = target.kind == "Deployment" ? PodName(autoscaler.metadata.namespace, target.name) : nil
        replicasMax = spec.maxReplicas
        let ratios: [Double] = zip(spec.metrics, autoscaler.status.currentMetrics).compactMap(Self.ratio)
        ratio = ratios.max() ?? 0
        let inactive = autoscaler.status.conditions.first { $0.type == "ScalingActive" && $0.status == "False" }
        let since: Timestamp? = inactive?.lastTransitionTime ?? autoscaler.metadata.creationTimestamp
        blindSinceSeconds = ratios.count < spec.metrics.count ? since?.seconds : nil
    }

    /// Until when an extra pod may make it add a replica, in seconds since 1970.
    func endOfRisk(replicas: Int) -> Int64 {
        guard replicas < replicasMax else { return .min }
        if ratio * Double(replicas + 1) > Double(replicas) { return .max }
        return blindSinceSeconds.map { Int64(SaturatingInt($0) + Self.startSeconds) } ?? .min
    }

    /// Returns nil if the metric has no value.
    private static func ratio(_ spec: AutoscalingV2.MetricSpec, _ status: AutoscalingV2.MetricStatus) -> Double? {
        guard spec.type == status.type else { return nil }
        if let target = spec.object?.target ?? spec.external?.target {
            // An average value divides by the pods, so their number cancels out.
            guard target.value != nil else { return 0 }
            return ratio((status.object?.current ?? status.external?.current)?.value, to: target.value)
        }
        guard let target = spec.resource?.target ?? spec.containerResource?.target ?? spec.pods?.target,
            let current = status.resource?.current ?? status.containerResource?.current ?? status.pods?.current
        else { return nil }
        guard let wanted = target.averageUtilization else {
            return ratio(current.averageValue, to: target.averageValue)
        }
        return current.averageUtilization.map { Double($0) / Double(max(1, wanted)) }
    }

    private static func ratio(_ current: Quantity?, to target: Quantity?) -> Double? {
        guard let current, let target else { return nil }
        return Double(current.milliunits) / Double(max(1, target.milliunits))
    }
}
