import Kubernetes
import SchedulerEngine
import Wire

extension ServiceEndpoints.Slice {
    /// Returns nil for a slice that belongs to no Service.
    init?(_ slice: DiscoveryV1.EndpointSlice) {
        guard let service = slice.metadata.label("kubernetes.io/service-name") else { return nil }
        let namespace: String = slice.metadata.namespace
        var targets: [ServiceEndpoints.Target] = []
        // The API defines a missing condition as ready, and gives only the first address a meaning.
        for endpoint in slice.endpoints where endpoint.conditions.ready != false {
            if let pod = endpoint.targetRef, pod.kind == "Pod" {
                targets.append(.pod(PodName(pod.namespace.isEmpty ? namespace : pod.namespace, pod.name)))
            } else if let address = endpoint.addresses.first {
                targets.append(.address(address))
            }
        }
        self.init(service: PodName(namespace, service), targets: targets)
    }
}
