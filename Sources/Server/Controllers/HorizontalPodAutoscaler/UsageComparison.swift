import Kubernetes
import Wire

/// Computes the number of replicas that brings the resource usage of pods to a target.
struct UsageComparison: Sendable {
    enum Target: Hashable, Sendable {
        /// Percentage of the pods' requests.
        case utilization(Int)
        /// Thousandths for each pod.
        case average(SaturatingInt)
    }

    struct Result: Hashable, Sendable {
        var replicas: Int
        /// Percentage of the requests, if the target is a utilization.
        var utilization: Int?
        /// Thousandths for each pod.
        var average: SaturatingInt
    }

    /// Empty for a metric that is no resource.
    let resource: String
    let container: String?
    let target: Target
    let currentReplicas: Int
    /// The pods that the scale target selects.
    let pods: [CoreV1.Pod]
    /// The usage of pods by their names, in thousandths.
    let usages: [String: SaturatingInt]
    /// When the measurement of each pod began.
    var since: [String: Timestamp] = [:]
    let tolerance: Tolerance
    let now: Timestamp
    var settings: AutoscalerSettings = AutoscalerSettings()

    func result() throws(MetricError) -> Result {
        if pods.isEmpty { throw MetricError("no pods returned by selector while calculating replica count") }
        let (ready, unready, missing) = group(usages)
        let measured = usages.filter { ready.contains($0.key) }
        if measured.isEmpty {
            throw MetricError("did not receive metrics for targeted pods (pods might be unready)")
        }
        var requests: [String: SaturatingInt] = [:]
        if case .utilization = target {
            for pod in pods {
                requests[pod.metadata.name] = try pod.request(of: resource, container: container)
            }
        }
        let first = try ratio(measured, requests)
        var result = Result(
            replicas: currentReplicas, utilization: first.utilization, average: first.average)
        let countsUnready = !unready.isEmpty && first.ratio > 1
        guard countsUnready || !missing.isEmpty else {
            if !tolerance.contains(first.ratio) {
                result.replicas = Self.replicas(first.ratio, of: ready.count)
            }
            return result
        }
        let assumed = assume(measured, requests, first.ratio, missing, countsUnready ? unready : [])
        let second = try ratio(assumed, requests).ratio
        let turnsAround = first.ratio < 1 && second > 1 || first.ratio > 1 && second < 1
        if turnsAround || tolerance.contains(second) { return result }
        let replicas = Self.replicas(second, of: assumed.count)
        let isOpposite = second < 1 ? replicas > currentReplicas : replicas < currentReplicas
        if !isOpposite { result.replicas = replicas }
        return result
    }

    /// Names of the measured pods, of those that are not ready, and of those without usage data.
    private func group(
        _ usages: [String: SaturatingInt]
    ) -> (ready: Set<String>, unready: Set<String>, missing: Set<String>) {
        var ready: Set<String> = []
        var unready: Set<String> = []
        var missing: Set<String> = []
        for pod in pods where !pod.metadata.isBeingDeleted && pod.status.phase != "Failed" {
            let name = pod.metadata.name
            if pod.status.phase == "Pending" {
                unready.insert(name)
            } else if usages[name] == nil {
                missing.insert(name)
            } else if resource == "cpu", isStarting(pod) {
                unready.insert(name)
            } else {
                ready.insert(name)
            }
        }
        return (ready, unready, missing)
    }

    /// Usage during the start of a pod does not show the load.
    private func isStarting(_ pod: CoreV1.Pod) -> Bool {
        guard let condition = pod.status.readyCondition, let start = pod.status.startTime else { return true }
        let changed = condition.lastTransitionTime ?? start
        if now - start < settings.cpuInitializationPeriod {
            let isMeasuredBefore = since[pod.metadata.name].map { $0 < changed } ?? true
            return condition.status == "False" || isMeasuredBefore
        }
        return condition.status == "False" && changed - start < settings.initialReadinessDelay
    }

    private typealias Ratio = (ratio: Double, utilization: Int?, average: SaturatingInt)

    private func ratio(
        _ usages: [String: SaturatingInt], _ requests: [String: SaturatingInt]
    ) throws(MetricError) -> Ratio {
        let used = usages.values.reduce(Int128(0)) { $0 + Int128($1.value) }
        let average = SaturatingInt(used / Int128(max(1, usages.count)))
        switch target {
        case .average(let wanted): return (Double(average) / Double(max(1, wanted)), nil, average)
        case .utilization(let wanted):
            let requested = usages.keys.reduce(Int128(0)) { $0 + Int128(requests[$1]?.value ?? 0) }
            if requested == 0 { throw MetricError("no metrics returned matched known pods") }
            let percent = Int(Int32(clamping: used * 100 / requested))
            return (Double(percent) / Double(max(1, wanted)), percent, average)
        }
    }

    /// Adds conservative estimates for pods without usage data, which reduce scaling in either direction.
    private func assume(
        _ measured: [String: SaturatingInt], _ requests: [String: SaturatingInt], _ ratio: Double,
        _ missing: Set<String>, _ unready: Set<String>
    ) -> [String: SaturatingInt] {
        var usages = measured
        for name in missing {
            if ratio > 1 {
                usages[name] = 0
            } else if ratio < 1 {
                switch target {
                case .average(let wanted): usages[name] = wanted
                case .utilization(let wanted):
                    let usage = Int128(requests[name]?.value ?? 0) * Int128(max(100, wanted)) / 100
                    usages[name] = SaturatingInt(usage)
                }
            }
        }
        for name in unready { usages[name] = 0 }
        return usages
    }

    private static func replicas(_ ratio: Double, of count: Int) -> Int {
        Int(replicas: (ratio * Double(count)).rounded(.up))
    }
}
