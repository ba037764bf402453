import APIErrors
import Kubernetes
import Registry
import Wire

/// The address of a pod for a client that is passed on to it.
struct PodEndpoint: Equatable {
    let host: String
    let port: Int
}

extension Registry {
    /// Returns the pod that a client asks for, and its address.
    ///
    /// - Throws: 400, 404 or 503.
    func endpoint(ofPod asked: ProxiedName, in namespace: String) throws(APIError) -> PodEndpoint {
        guard let pod: CoreV1.Pod = try find(namespace: namespace, name: asked.name) else {
            throw .notFound(GroupResource(group: "", resource: "pods"), asked.name)
        }
        let ports = pod.spec.containers.flatMap(\.ports)
        let first = asked.port.isEmpty ? ports.first?.containerPort : nil
        guard let port = first ?? asked.portNumber else {
            throw .badRequest("invalid pod request \(asked.port.quoted)")
        }
        try checkIsProxyable(pod.status.podIPs.first?.ip ?? pod.status.podIP)
        guard try !isSimulated(node: pod.spec.nodeName) else { throw .simulated(pod, "to connect to") }
        return PodEndpoint(host: pod.status.podIPs.first?.ip ?? pod.status.podIP, port: port)
    }

    /// Returns the address of one of a service's pods. Other endpoints are not used, as whoever may write them could
    /// reach any address through this server.
    ///
    /// - Throws: 400, 404 or 503.
    func endpoint(ofService asked: ProxiedName, in namespace: String) throws(APIError) -> PodEndpoint {
        guard let service: CoreV1.Service = try find(namespace: namespace, name: asked.name) else {
            throw .notFound(GroupResource(group: "", resource: "services"), asked.name)
        }
        var portName = asked.port
        if let number = Int(asked.port) {
            guard let port = service.spec.ports.first(where: { $0.port == number }) else {
                throw .serviceUnavailable("no service port \(number) found for service \(asked.name.quoted)")
            }
            portName = port.name
        }
        var found: [(endpoint: PodEndpoint, pod: String)] = []
        try forEach(
            DiscoveryV1.EndpointSlice.self, in: namespace, labels: "kubernetes.io/service-name=\(asked.name)"
        ) { slice in
            guard let port = slice.ports.first(where: { ($0.name ?? "") == portName })?.port else { return }
            for endpoint in slice.endpoints where endpoint.conditions.ready != false {
                guard let host = endpoint.addresses.first, let pod = endpoint.targetRef, pod.kind == "Pod",
                    pod.namespace == namespace
                else { continue }
                found.append((PodEndpoint(host: host, port: port), pod.name))
            }
        }
        var simulated: CoreV1.Pod?
        if !found.isEmpty { found.rotate(by: Int(environment.random() % UInt64(found.count))) }
        for (endpoint, name) in found {
            guard let pod: CoreV1.Pod = try find(namespace: namespace, name: name),
                (pod.status.podIPs.map(\.ip) + [pod.status.podIP]).contains(endpoint.host)
            else { continue }
            guard try !isSimulated(node: pod.spec.nodeName) else {
                simulated = pod
                continue
            }
            try checkIsProxyable(endpoint.host)
            return endpoint
        }
        if let simulated { throw .simulated(simulated, "to connect to") }
        throw .serviceUnavailable("no endpoints available for service \(asked.name.quoted)")
    }
}

extension Array {
    fileprivate mutating func rotate(by count: Int) { self = Array(self[count...] + self[..<count]) }
}

extension APIError {
    /// 400 for a request to a pod on a simulated node.
    ///
    /// - Parameter purpose: `to run a command in`
    static func simulated(_ pod: CoreV1.Pod, _ purpose: String) -> APIError {
        .badRequest(
            "pod \(pod.metadata.name) is on the simulated node \(pod.spec.nodeName), where nothing runs: there is "
                + "nothing \(purpose)")
    }
}
