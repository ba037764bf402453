import APIClient
import Kubernetes
import Wire

/// An autoscaler and its scale target as they were observed.
struct ObservedAutoscaler: Sendable {
    var autoscaler: AutoscalingV2.HorizontalPodAutoscaler
    /// Scale of the target object.
    var scale: AutoscalingV1.Scale
    /// The pods that the scale selects.
    var pods: [CoreV1.Pod]
    /// What the metrics APIs say, in the order of the autoscaler's metrics.
    var readings: [MetricsReader.Reading]
    /// The autoscalers that select pods of this one, which then scales nothing.
    var rivals: [ObjectKey] = []
    var history: ScalingHistory
    var now: Timestamp
    /// The time of the history.
    var uptime: Duration
    var settings: AutoscalerSettings = AutoscalerSettings()

    struct Outcome: Sendable {
        var status: AutoscalingV2.HorizontalPodAutoscalerStatus
        /// The new number of replicas and the reason; nil if it does not change.
        var rescale: (replicas: Int, reason: String)?
        var notes: [EventNote] = []
        var history: ScalingHistory
    }

    private var replicasMin: Int { autoscaler.spec.minReplicas ?? 1 }
    var current: Int { scale.spec.replicas }

    /// Computes the desired number of replicas.
    func reconcile() -> Outcome {
        var outcome = Outcome(status: autoscaler.status, history: history)
        outcome.history.begin(with: current, now: uptime)
        outcome.status.set(
            "AbleToScale", true, "SucceededGetScale",
            "the HPA controller was able to get the target's current scale", now)
        outcome.status.currentReplicas = current
        if current == 0 {
            outcome.status.set(
                "ScalingActive", false, "ScalingDisabled",
                "scaling is disabled since the replica count of the target is zero", now)
            outcome.finish(0, [])
        } else if current > autoscaler.spec.maxReplicas {
            outcome.rescale = (
                autoscaler.spec.maxReplicas, "Current number of replicas above Spec.MaxReplicas"
            )
            outcome.finish(autoscaler.spec.maxReplicas, [])
        } else if current < replicasMin {
            outcome.rescale = (replicasMin, "Current number of replicas below Spec.MinReplicas")
            outcome.finish(replicasMin, [])
        } else {
            compare(&outcome)
        }
        return outcome
    }

    /// Uses the highest number of replicas that a metric proposes.
    private func compare(_ outcome: inout Outcome) {
        if scale.status.selector.isEmpty {
            outcome.record(.warning, "SelectorRequired", "selector is required", autoscaler)
            outcome.status.set(
                "ScalingActive", false, "InvalidSelector",
                "the HPA target's scale is missing a selector", now)
            return outcome.finish(autoscaler.status.desiredReplicas, [])
        }
        if !rivals.isEmpty {
            let own = ObjectKey(namespace: autoscaler.metadata.namespace, name: autoscaler.metadata.name)
            let keys = ([own] + rivals).map { "{\($0.name) \($0.namespace)}" }.joined(separator: " ")
            let message = "pods by selector \(scale.status.selector) are controlled by multiple HPAs: [\(keys)]"
            outcome.record(.warning, "AmbiguousSelector", message, autoscaler)
            outcome.status.set("ScalingActive", false, "AmbiguousSelector", message, now)
            return outcome.finish(autoscaler.status.desiredReplicas, [])
        }
        var best: (replicas: Int, metric: String)?
        var statuses: [AutoscalingV2.MetricStatus] = []
        var failures: [(reason: String, error: MetricError, message: String)] = []
        // Each proposal reads the behavior, which is encoded after all metrics.
        var proposer = self
        proposer.autoscaler.spec.metrics = []
        for (index, metric) in autoscaler.spec.metrics.enumerated() {
            do throws(MetricError) {
                let proposal = try proposer.propose(metric, readings.indices.contains(index) ? readings[index] : nil)
                statuses.append(proposal.status)
                if best.map({ proposal.replicas > $0.replicas }) ?? true {
                    best = (proposal.replicas, proposal.name)
                }
            } catch {
                // Keeps the position of a metric without a value.
                statuses.append(AutoscalingV2.MetricStatus())
                failures.append((metric.failureReason, error, "\(metric.failure): \(error.prefix)\(error)"))
                outcome.record(.warning, metric.failureReason, error.description, autoscaler)
            }
        }
        if let first = failures.first, best.map({ $0.replicas < current }) ?? true {
            outcome.status.set(
                "ScalingActive", false, first.reason,
                "the HPA was unable to compute the replica count: \(first.error)", now)
            let count = "\(failures.count) invalid out of \(autoscaler.spec.metrics.count)"
            outcome.record(
                .warning, "FailedComputeMetricsReplicas",
                "invalid metrics (\(count)), first error is: \(first.message)", autoscaler)
            outcome.finish(autoscaler.status.desiredReplicas, statuses)
            return
        }
        guard let best else { return outcome.finish(current, statuses) }
        outcome.status.set(
            "ScalingActive", true, "ValidMetricFound",
            "the HPA was able to successfully calculate a replica count from \(best.metric)", now)
        limit(best, statuses, &outcome)
    }

    private func limit(
        _ best: (replicas: Int, metric: String), _ statuses: [AutoscalingV2.MetricStatus],
        _ outcome: inout Outcome
    ) {
        let limits = ScalingLimits(
            behavior: autoscaler.spec.behavior, replicasMin: replicasMin,
            replicasMax: autoscaler.spec.maxReplicas, current: current, downscaleWindow: settings.downscaleWindow,
            now: uptime)
        let stable = limits.stabilize(best.replicas, outcome.history)
        outcome.history.recommend(best.replicas, now: uptime, window: settings.downscaleWindow)
        outcome.status.set("AbleToScale", true, stable.reason, stable.message, now)
        let limited = limits.limit(stable.replicas, outcome.history)
        outcome.status.set(
            "ScalingLimited", limited.replicas != stable.replicas, limited.reason, limited.message,
            now)
        if limited.replicas != current {
            let isMore = best.replicas > current
            outcome.rescale = (
                limited.replicas, isMore ? "\(best.metric) above target" : "All metrics below target"
            )
        }
        outcome.finish(limited.replicas, statuses)
    }
}

extension AutoscalingV2.MetricSpec {
    fileprivate var failureReason: String {
        switch type {
        case "Resource": "FailedGetResourceMetric"
        case "ContainerResource": "FailedGetContainerResourceMetric"
        case "Pods": "FailedGetPodsMetric"
        case "Object": "FailedGetObjectMetric"
        case "External": "FailedGetExternalMetric"
        default: "InvalidMetricSourceType"
        }
    }
}

extension AutoscalingV2.MetricSpec {
    /// The beginning of the message about all metrics.
    fileprivate var failure: String {
        switch type {
        case "Resource": "failed to get \(resource?.name ?? "") resource metric value"
        case "ContainerResource": "failed to get \(containerResource?.container ?? "") container metric value"
        case "Pods": "failed to get pods metric value"
        case "Object": "failed to get object metric value"
        default: "failed to get \(external?.metric.name ?? "") external metric value"
        }
    }
}

// MARK: Status

extension ObservedAutoscaler.Outcome {
    fileprivate mutating func finish(_ desired: Int, _ metrics: [AutoscalingV2.MetricStatus]) {
        status.desiredReplicas = desired
        status.currentMetrics = metrics
    }

    fileprivate mutating func record(
        _ severity: EventNote.Severity, _ reason: String, _ message: String,
        _ autoscaler: AutoscalingV2.HorizontalPodAutoscaler
    ) {
        let regarding = CoreV1.ObjectReference(to: autoscaler.tree)
        notes.append(EventNote(severity, about: regarding, reason, message))
    }
}

extension AutoscalingV2.HorizontalPodAutoscalerStatus {
    mutating func set(
        _ type: String, _ isTrue: Bool, _ reason: String, _ message: String, _ now: Timestamp
    ) {
        conditions.set(type, isTrue ? "True" : "False", reason: reason, message, now: now)
    }
}
