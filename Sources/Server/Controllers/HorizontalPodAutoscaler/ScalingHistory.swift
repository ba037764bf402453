import Kubernetes
import Wire

/// Recent recommendations and changes of an autoscaler. They limit its next change. Times are on the ``ListeningClock``.
struct ScalingHistory: Hashable, Sendable {
    struct Entry: Hashable, Sendable {
        let time: Duration
        /// The recommended number of replicas, or the change of the number.
        let replicas: Int
    }

    /// Maximum length of an autoscaler's own windows and periods.
    private static let memory = Duration.seconds(3600)

    private(set) var recommendations: [Entry] = []
    private(set) var changes: [Entry] = []

    /// - Parameter replicas: The number of replicas when the autoscaler is first evaluated.
    mutating func begin(with replicas: Int, now: Duration) {
        if recommendations.isEmpty { recommendations = [Entry(time: now, replicas: replicas)] }
    }

    /// - Parameter window: The default window for scaling down.
    mutating func recommend(_ replicas: Int, now: Duration, window: Duration) {
        recommendations.removeAll { now - $0.time > max(Self.memory, window) }
        recommendations.append(Entry(time: now, replicas: replicas))
    }

    mutating func change(by replicas: Int, now: Duration) {
        changes.removeAll { now - $0.time > Self.memory }
        changes.append(Entry(time: now, replicas: replicas))
    }

    /// Recommendations of the last `window`.
    func recommendations(within window: Duration, now: Duration) -> [Int] {
        recommendations.filter { now - $0.time < window }.map(\.replicas)
    }

    /// Change of the number of replicas in the last `period`.
    func change(within period: Duration, now: Duration) -> Int {
        changes.filter { now - $0.time < period }.reduce(0) { $0 + $1.replicas }
    }
}

// MARK: Changes of the leader

extension ScalingHistory {
    /// The latest recommendation has no time, so that a constant one needs no writes. It counts as made just now.
    func timers() -> TimerTable.Starts {
        var timers: TimerTable.Starts = [:]
        let latest: Int? = recommendations.last?.replicas
        for entry in recommendations where entry.replicas != latest {
            timers["recommended \(entry.replicas)"] = entry.time
        }
        if let latest { timers["recommends \(latest)"] = .zero }
        for (index, entry) in changes.enumerated() {
            timers["changed \(entry.replicas) \(index)"] = entry.time
        }
        return timers
    }

    init(_ timers: TimerTable.Starts, now: Duration) {
        var latest: [Entry] = []
        for (name, start) in timers.sorted(by: { $0.value < $1.value }) {
            let words: [Substring] = name.split(separator: " ")
            guard words.count > 1, let replicas = Int(words[1]) else { continue }
            let entry: Entry = Entry(time: start, replicas: replicas)
            switch words[0] {
            case "recommends": latest = [Entry(time: now, replicas: replicas)]
            case "recommended": recommendations.append(entry)
            default: changes.append(entry)
            }
        }
        recommendations += latest
    }
}

/// The permitted number of replicas, and why it differs from the recommended one.
struct ScalingLimits: Sendable {
    let behavior: AutoscalingV2.HorizontalPodAutoscalerBehavior?
    let replicasMin: Int
    let replicasMax: Int
    let current: Int
    /// For a behavior without a window for scaling down.
    let downscaleWindow: Duration
    let now: Duration

    struct Finding: Hashable, Sendable {
        let replicas: Int
        let reason: String
        let message: String
    }

    /// Limits the change to what all recommendations of the stabilization window support.
    func stabilize(_ desired: Int, _ history: ScalingHistory) -> Finding {
        let up = Duration.seconds(behavior?.scaleUp?.stabilizationWindowSeconds ?? 0)
        let down = behavior?.scaleDown?.stabilizationWindowSeconds.map(Duration.seconds) ?? downscaleWindow
        let least = (history.recommendations(within: up, now: now) + [desired]).min() ?? desired
        let most = (history.recommendations(within: down, now: now) + [desired]).max() ?? desired
        let stable = behavior == nil ? most : min(max(current, least), most)
        if stable == desired {
            return Finding(
                replicas: stable, reason: "ReadyForNewScale",
                message: "recommended size matches current size")
        }
        if behavior != nil, desired >= current {
            return Finding(
                replicas: stable, reason: "ScaleUpStabilized",
                message: "recent recommendations were lower than current one, "
                    + "applying the lowest recent recommendation")
        }
        return Finding(
            replicas: stable, reason: "ScaleDownStabilized",
            message: "recent recommendations were higher than current one, "
                + "applying the highest recent recommendation")
    }

    /// Limits the number to the configured bounds and to the permitted rate of change.
    func limit(_ desired: Int, _ history: ScalingHistory) -> Finding {
        let upLimit =
            behavior == nil
            ? max(2 * current, 4) : max(current, self.upLimit(behavior?.scaleUp, history))
        let downLimit =
            behavior == nil
            ? replicasMin : min(current, self.downLimit(behavior?.scaleDown, history))
        if desired > min(replicasMax, upLimit), behavior == nil || desired > current {
            return replicasMax > upLimit
                ? Finding(
                    replicas: upLimit, reason: "ScaleUpLimit",
                    message: "the desired replica count is increasing faster than the maximum scale rate")
                : Finding(
                    replicas: replicasMax, reason: "TooManyReplicas",
                    message: "the desired replica count is more than the maximum replica count")
        }
        if desired < max(replicasMin, downLimit), behavior == nil || desired < current {
            return replicasMin < downLimit
                ? Finding(
                    replicas: downLimit, reason: "ScaleDownLimit",
                    message: "the desired replica count is decreasing faster than the maximum scale rate")
                : Finding(
                    replicas: replicasMin, reason: "TooFewReplicas",
                    message: "the desired replica count is less than the minimum replica count")
        }
        return Finding(
            replicas: desired, reason: "DesiredWithinRange",
            message: "the desired count is within the acceptable range")
    }

    private func upLimit(_ rules: AutoscalingV2.HPAScalingRules?, _ history: ScalingHistory) -> Int {
        proposals(rules, history) { start, policy in
            guard policy.type == "Percent" else { return start + policy.value }
            return Int(replicas: (Double(start) * (1 + Double(policy.value) / 100)).rounded(.up))
        }.map { rules?.selectPolicy == "Min" ? $0.min() ?? current : $0.max() ?? current } ?? current
    }

    private func downLimit(_ rules: AutoscalingV2.HPAScalingRules?, _ history: ScalingHistory) -> Int {
        proposals(rules, history) { start, policy in
            guard policy.type == "Percent" else { return start - policy.value }
            return Int(replicas: Double(start) * (1 - Double(policy.value) / 100))
        }.map { rules?.selectPolicy == "Min" ? $0.max() ?? current : $0.min() ?? current } ?? current
    }

    /// The number that each policy permits, based on the replicas at the start of its period. Nil if scaling is
    /// disabled.
    private func proposals(
        _ rules: AutoscalingV2.HPAScalingRules?, _ history: ScalingHistory,
        _ allowed: (Int, AutoscalingV2.HPAScalingPolicy) -> Int
    ) -> [Int]? {
        guard let rules, rules.selectPolicy != "Disabled" else { return nil }
        return rules.policies.map { policy in
            allowed(current - history.change(within: .seconds(policy.periodSeconds), now: now), policy)
        }
    }
}
