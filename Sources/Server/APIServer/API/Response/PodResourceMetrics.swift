import Kubernetes
import Monitoring
import Wire

/// The page of kube-scheduler that has the requests and limits of each pod.
///
/// - Source: pkg/scheduler/metrics/resources.
package struct PodResourceMetrics {
    package static let path: String = "/metrics/resources"

    private var requests: [MetricFamily.Sample] = []
    private var limits: [MetricFamily.Sample] = []

    package init() {}

    package mutating func add(_ pod: CoreV1.Pod) {
        guard pod.spec.nodeName.isEmpty || !pod.hasEnded else { return }
        let amounts = PodAmounts(wantedBy: pod.spec)
        requests += Self.samples(amounts.requests, of: pod)
        limits += Self.samples(amounts.limits, of: pod)
    }

    var families: [MetricFamily] {
        [
            MetricFamily("kube_pod_resource_limit", .gauge, "Limits of each unfinished pod, at \(Self.path).", limits),
            MetricFamily(
                "kube_pod_resource_request", .gauge, "Requests of each unfinished pod, at \(Self.path).", requests),
        ]
    }

    package var text: String { families.reduce(into: "") { $1.write(to: &$0) } }

    private static func samples(_ amounts: [String: Quantity], of pod: CoreV1.Pod) -> [MetricFamily.Sample] {
        let priority: String = pod.spec.priority.map { "\($0)" } ?? ""
        return amounts.filter { !$1.isZero }.sorted { $0.key < $1.key }.map { resource, amount in
            let labels: [(name: String, value: String)] = [
                ("namespace", pod.metadata.namespace), ("node", pod.spec.nodeName), ("pod", pod.metadata.name),
                ("priority", priority), ("resource", resource), ("scheduler", pod.spec.schedulerName),
                ("unit", unit(of: resource)),
            ]
            let isWhole: Bool = amount.milliunits == .max || amount.milliunits % 1000 == 0
            return MetricFamily.Sample(
                labels, isWhole ? .integer(Int64(amount.units)) : .number(Double(amount.milliunits) / 1000))
        }
    }

    private static func unit(of resource: String) -> String {
        if resource == "cpu" { return "cores" }
        if ["memory", "storage", "ephemeral-storage"].contains(resource) || resource.hasPrefix("hugepages-") {
            return "bytes"
        }
        return resource.hasPrefix("attachable-volumes-") ? "integer" : ""
    }
}
