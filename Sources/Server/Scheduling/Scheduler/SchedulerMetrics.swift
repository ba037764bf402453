public import Monitoring
import SchedulerEngine
import StrategyHost
import Synchronization

/// Metrics of scheduling, with kube-scheduler's names.
public final class SchedulerMetrics: Sendable {
    /// The result of an attempt to schedule a pod.
    public enum Result: String, Sendable, CaseIterable { case scheduled, unschedulable, error }

    /// From a millisecond to 16 seconds.
    private static let buckets = Buckets(
        seconds: "0.001 0.002 0.004 0.008 0.016 0.032 0.064 0.128 0.256 0.512 1.024 2.048 4.096 8.192 16.384")

    private struct Attempt: Hashable {
        var profile: String
        var result: Result
    }

    private let attempts = Mutex(
        Dictionary(
            uniqueKeysWithValues: Result.allCases.map {
                (Attempt(profile: SchedulerProfile.defaultName, result: $0), Histogram(SchedulerMetrics.buckets))
            }))
    /// From 10 ms to an hour and a half.
    private static let waitBuckets = Buckets(
        seconds: "0.01 0.02 0.04 0.08 0.16 0.32 0.64 1.28 2.56 5.12 10.24 20.48 40.96 81.92 163.84 327.68 655.36 "
            + "1310.72 2621.44 5242.88")
    /// Above this number of attempts, pods are counted together.
    private static let attemptsMax = 15
    /// How long pods have waited for a node, by the number of attempts.
    private let waits = Mutex<[String: Histogram]>([:])
    /// Counts attempts as if they were seconds.
    private let attemptsOfPods = HistogramRecorder(Buckets(seconds: "1 2 4 8 16"))
    private let decisions = HistogramRecorder(SchedulerMetrics.buckets)
    private let preemptions = Counter()
    /// Counts pods as if they were seconds.
    private let victims = HistogramRecorder(Buckets(seconds: "1 2 4 8 16 32 64"))
    private let pending = Mutex<SchedulerEngine.Counts?>(nil)
    private let unusedStrategies: Mutex<(active: Bool, shadow: Bool)?> = Mutex(nil)
    private let unschedulable = Mutex<[UnschedulablePods.Reason: Int]>([:])

    /// A step in which Kubernetes runs plugins.
    enum ExtensionPoint: String { case filter = "Filter", score = "Score", preBind = "PreBind", bind = "Bind" }

    /// A call of a plugin, or of a strategy.
    struct PluginRun: Hashable {
        var plugin: String
        var point: ExtensionPoint
        var isSuccess: Bool

        fileprivate var status: String { isSuccess ? "Success" : "Error" }
    }

    /// All plugins of a step for one pod.
    private struct Step: Hashable {
        var run: PluginRun
        var profile: String
    }

    /// From 10 microseconds to 22 ms.
    private let pluginRuns = HistogramTable<PluginRun>(
        Buckets(
            seconds: "0.00001 0.000015 0.0000225 0.00003375 0.000050625 0.0000759375 0.00011390625 0.000170859375 "
                + "0.0002562890625 0.00038443359375 0.000576650390625 0.0008649755859375 0.00129746337890625 "
                + "0.001946195068359375 0.002919292602539063 0.004378938903808595 0.006568408355712891 "
                + "0.009852612533569336 0.01477891880035400 0.02216837820053101"))
    /// From 0.1 to 200 ms.
    private let steps = HistogramTable<Step>(
        Buckets(seconds: "0.0001 0.0002 0.0004 0.0008 0.0016 0.0032 0.0064 0.0128 0.0256 0.0512 0.1024 0.2048"))

    /// Decisions about groups of pods, by their result and profile.
    private let groups = HistogramTable<[String]>(SchedulerMetrics.buckets)

    let rebalancing = RebalanceMetrics()

    public init() {}

    /// - Parameter duration: Time of the decision about all of the group's pods.
    func record(_ result: PodGroupResult, after duration: Duration) {
        let isWaiting = result.rejections.contains { $0.preemption != nil }
        let text = result.isPlaced ? "scheduled" : isWaiting ? "waiting_on_preemption" : "unschedulable"
        let profile = result.placements.first?.schedulerName ?? result.rejections.first?.schedulerName ?? ""
        groups.observe(duration, [text, profile])
    }

    /// - Parameter duration: Time of one decision, without its binding.
    func recordDecision(_ duration: Duration) { decisions.observe(duration) }

    /// - Parameter victims: Number of pods that make room for another.
    func recordPreemption(victims count: Int) {
        preemptions.increment()
        victims.observe(.seconds(count))
    }

    /// - Parameter counts: nil if this member does not schedule.
    func setPending(_ counts: SchedulerEngine.Counts?) { pending.withLock { $0 = counts } }

    /// - Parameter unused: Nil if this process does not schedule.
    func setUnusedStrategies(_ unused: (active: Bool, shadow: Bool)?) { unusedStrategies.withLock { $0 = unused } }

    func setUnschedulable(_ counts: [UnschedulablePods.Reason: Int]) { unschedulable.withLock { $0 = counts } }

    func record(_ run: PluginRun, after duration: Duration) { pluginRuns.observe(duration, run) }

    /// Records the only plugin of a step.
    func record(_ run: PluginRun, profile: String, after duration: Duration) {
        record(run, after: duration)
        steps.observe(duration, Step(run: run, profile: profile))
    }

    /// - Parameter duration: From the start of the decision until the pod is bound or the attempt has failed.
    func record(_ result: Result, profile: String, after duration: Duration) {
        attempts.withLock {
            $0[Attempt(profile: profile, result: result), default: Histogram(Self.buckets)].observe(duration)
        }
    }

    /// - Parameter duration: From the moment when the pod could be scheduled until it was bound.
    func recordBinding(attempts count: Int, after duration: Duration) {
        let label = count < Self.attemptsMax ? "\(count)" : "\(Self.attemptsMax)+"
        waits.withLock { $0[label, default: Histogram(Self.waitBuckets)].observe(duration) }
        attemptsOfPods.observe(.seconds(count))
    }

    public var families: [MetricFamily] {
        var (counts, durations): ([MetricFamily.Sample], [MetricFamily.Sample]) = ([], [])
        let attempts = attempts.withLock { $0 }.sorted {
            ($0.key.profile, $0.key.result.rawValue) < ($1.key.profile, $1.key.result.rawValue)
        }
        for (attempt, histogram) in attempts {
            let labels = [
                (name: "profile", value: attempt.profile), (name: "result", value: attempt.result.rawValue),
            ]
            counts.append(MetricFamily.Sample(labels, .integer(Int64(histogram.count))))
            durations.append(MetricFamily.Sample(labels, .histogram(histogram)))
        }
        return [
            MetricFamily(
                "scheduler_schedule_attempts_total", .counter,
                "Attempts to schedule a pod, by their result.", counts),
            MetricFamily(
                "scheduler_scheduling_attempt_duration_seconds", .histogram,
                "Time of an attempt to schedule a pod, its binding included.", durations),
            MetricFamily(
                "scheduler_scheduling_algorithm_duration_seconds", .histogram,
                "Time of the decision about a pod, without its binding.",
                [MetricFamily.Sample([], .histogram(decisions.current))]),
            MetricFamily(
                "scheduler_pod_scheduling_sli_duration_seconds", .histogram,
                "Time that pods have waited for a node, by the number of attempts.",
                waits.withLock { $0 }.sorted { $0.key < $1.key }.map {
                    MetricFamily.Sample([(name: "attempts", value: $0.key)], .histogram($0.value))
                }),
            MetricFamily(
                "scheduler_pod_scheduling_attempts", .histogram, "Attempts until a pod was bound.",
                [MetricFamily.Sample([], .histogram(attemptsOfPods.current))]),
            MetricFamily(
                "scheduler_queue_incoming_pods_total", .counter,
                "Pods that entered a part of the queue, by the event that caused it.", arrivals),
            MetricFamily(
                "scheduler_preemption_attempts_total", .counter,
                "How often room was made for a pod by deleting others.",
                preemptions.current),
            MetricFamily(
                "scheduler_preemption_victims", .histogram, "Pods that were deleted to make room for one.",
                [MetricFamily.Sample([], .histogram(victims.current))]),
            MetricFamily(
                "scheduler_pending_pods", .gauge, "Pods without a node, by the queue in which they wait.", pendingPods),
            MetricFamily(
                "martlet_scheduler_strategy_unused", .gauge,
                "Whether the strategy or the shadow of the SchedulingPolicy was rejected, or its calls fail.", unused),
            MetricFamily(
                "scheduler_unschedulable_pods", .gauge,
                "Pods that found no node at their last attempt, by each plugin that is a reason.", reasons),
            MetricFamily(
                "scheduler_plugin_evaluation_total", .counter,
                "Attempts to schedule a pod, by each plugin with something to check for the pod.", evaluations),
            MetricFamily(
                "scheduler_plugin_execution_duration_seconds", .histogram, "Time of a call of a plugin or strategy.",
                pluginRuns.durations { run in
                    [
                        (name: "plugin", value: run.plugin), (name: "extension_point", value: run.point.rawValue),
                        (name: "status", value: run.status),
                    ]
                }),
            MetricFamily(
                "scheduler_framework_extension_point_duration_seconds", .histogram,
                "Time of all plugins of a step for one pod.",
                steps.durations { step in
                    [
                        (name: "extension_point", value: step.run.point.rawValue),
                        (name: "status", value: step.run.status), (name: "profile", value: step.profile),
                    ]
                }),
            MetricFamily(
                "scheduler_podgroup_schedule_attempts_total", .counter,
                "Attempts to schedule a group of pods, by their result.", groups.counts(Self.groupLabels)),
            MetricFamily(
                "scheduler_podgroup_scheduling_attempt_duration_seconds", .histogram,
                "Time of an attempt to schedule a group of pods.", groups.durations(Self.groupLabels)),
            MetricFamily(
                "scheduler_podgroup_scheduling_algorithm_duration_seconds", .histogram,
                "Time of the decision about a group of pods.", groups.durations { _ in [] }),
            MetricFamily(
                "martlet_strategy_counter_total", .counter, "Counters of scheduling strategies.", strategyCounters),
        ] + rebalancing.families
    }

    private static func groupLabels(_ group: [String]) -> HistogramTable<[String]>.Labels {
        [(name: "result", value: group[0]), (name: "profile", value: group[1])]
    }

    private var unused: [MetricFamily.Sample] {
        guard let unused = unusedStrategies.withLock({ $0 }) else { return [] }
        return [("active", unused.active), ("shadow", unused.shadow)].map {
            MetricFamily.Sample([(name: "role", value: $0)], .integer($1 ? 1 : 0))
        }
    }

    private var pendingPods: [MetricFamily.Sample] {
        guard let counts = pending.withLock({ $0 }) else { return [] }
        let queues = [
            ("active", counts.active), ("backoff", counts.backingOff), ("gated", counts.gated),
            ("unschedulable", counts.unschedulable),
        ]
        return queues.map { MetricFamily.Sample([(name: "queue", value: $0.0)], .integer(Int64($0.1))) }
    }

    private var reasons: [MetricFamily.Sample] {
        unschedulable.withLock { $0 }.sorted { ($0.key.plugin, $0.key.profile) < ($1.key.plugin, $1.key.profile) }.map {
            MetricFamily.Sample(
                [(name: "plugin", value: $0.key.plugin), (name: "profile", value: $0.key.profile)],
                .integer(Int64($0.value)))
        }
    }

    private var arrivals: [MetricFamily.Sample] {
        let arrivals = pending.withLock { $0?.arrivals ?? [:] }
        return arrivals.sorted {
            ($0.key.part.rawValue, $0.key.event.rawValue) < ($1.key.part.rawValue, $1.key.event.rawValue)
        }.map { arrival, count in
            MetricFamily.Sample(
                [(name: "event", value: arrival.event.rawValue), (name: "queue", value: arrival.part.rawValue)],
                .integer(Int64(count)))
        }
    }

    /// Filters evaluate all nodes for many pods at a time, so only their beginning is counted.
    private var evaluations: [MetricFamily.Sample] {
        let evaluations = pending.withLock { $0?.evaluations ?? [:] }
        return evaluations.sorted { $0.key < $1.key }.flatMap { profile, evaluations in
            evaluations.byPlugin.sorted { $0.key < $1.key }.map { plugin, count in
                MetricFamily.Sample(
                    [
                        (name: "plugin", value: plugin), (name: "extension_point", value: "PreFilter"),
                        (name: "profile", value: profile),
                    ], .integer(Int64(count)))
            }
        }
    }

    private var strategyCounters: [MetricFamily.Sample] {
        HostServices.shared.counters.sorted { ($0.key.strategy, $0.key.name) < ($1.key.strategy, $1.key.name) }.map {
            MetricFamily.Sample(
                [(name: "strategy", value: $0.key.strategy), (name: "name", value: $0.key.name)],
                .integer(Int64(clamping: $0.value)))
        }
    }
}
