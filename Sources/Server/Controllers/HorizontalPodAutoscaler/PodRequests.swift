import Kubernetes
import Wire

/// Why a metric gives no number of replicas, with Kubernetes' messages.
struct MetricError: Error, Hashable, CustomStringConvertible {
    let description: String
    /// Precedes the description in the event about all metrics.
    var prefix = ""

    init(_ description: String) { self.description = description }

    func prefixed(_ prefix: String) -> MetricError {
        var error = self
        error.prefix = prefix
        return error
    }
}

extension CoreV1.Pod {
    /// Resource request of the pod, or of one of its containers, in thousandths.
    func request(of resource: String, container: String?) throws(MetricError) -> SaturatingInt {
        if container == nil, spec.resources?.requests.keys.contains(where: PodAmounts.isOfPods) == true {
            guard let request = PodAmounts(wantedBy: spec).requests[resource] else {
                throw MetricError("missing pod-level request for \(resource) in Pod \(metadata.name)")
            }
            return request.milliunits
        }
        var sum: SaturatingInt = 0
        let counted = lastingContainers.filter { container == nil || $0.name == container }
        if let container, counted.isEmpty {
            throw MetricError("container \(container) not found in Pod \(metadata.name)")
        }
        for one in counted {
            guard let request = one.resources.requests[resource] else {
                throw MetricError(
                    "missing request for \(resource) in container \(one.name) of Pod \(metadata.name)")
            }
            sum += request.milliunits
        }
        return sum
    }

    /// Containers that run for the whole lifetime of the pod.
    private var lastingContainers: [CoreV1.Container] {
        spec.containers + spec.initContainers.filter(\.isSidecar)
    }
}
