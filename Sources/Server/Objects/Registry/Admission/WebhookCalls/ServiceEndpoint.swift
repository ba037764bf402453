import APIErrors
import Kubernetes
import Wire

/// The address at which the API server reaches a service of the cluster. The server has no cluster network.
package enum ServiceEndpoint: Equatable {
    /// - Parameter host: An IP address, or the name of a service outside the cluster.
    case address(host: String, port: Int)
    /// The service has ready pods, and this server simulates them all. In a twin, every service is simulated.
    case simulated
}

/// Why a service has no endpoint, with Kubernetes' message.
package struct ServiceEndpointError: Error {
    package let message: String

    package init(message: String) { self.message = message }
}

extension Registry {
    /// Returns a random ready endpoint of a service, or its external name.
    ///
    /// - Parameter port: The port of the service.
    /// - Complexity: O(EndpointSlices of the namespace).
    package func endpoint(
        ofService name: String, in namespace: String, port: Int
    ) throws(ServiceEndpointError) -> ServiceEndpoint {
        if admission.settings.isIsolated { return .simulated }
        do throws(APIError) {
            guard let service: CoreV1.Service = try find(namespace: namespace, name: name) else {
                throw .failure("service \(name.quoted) not found")
            }
            if service.spec.type == "ExternalName" { return .address(host: service.spec.externalName, port: port) }
            guard ["", "ClusterIP", "LoadBalancer", "NodePort"].contains(service.spec.type) else {
                throw .failure("unsupported service type \(service.spec.type.quoted)")
            }
            guard let served = service.spec.ports.first(where: { $0.port == port }) else {
                throw .failure("no service port \(port) found for service \(name.quoted)")
            }
            var real: [ReadyEndpoint] = []
            var simulated: [ReadyEndpoint] = []
            for endpoint in try readyEndpoints(of: service, port: served.name) {
                if try simulatesPods(on: endpoint.node) { simulated.append(endpoint) } else { real.append(endpoint) }
            }
            if !real.isEmpty {
                let drawn = real[Int(environment.random() % UInt64(real.count))]
                return .address(host: drawn.host, port: drawn.port)
            }
            for endpoint in simulated where try hasReadyPod(endpoint, in: namespace) { return .simulated }
            throw .failure("no endpoints available for service \(name.quoted)")
        } catch {
            throw ServiceEndpointError(message: error.message)
        }
    }

    private struct ReadyEndpoint {
        let host: String
        let port: Int
        let node: String?
        let pod: String?
    }

    private func readyEndpoints(
        of service: CoreV1.Service, port name: String
    ) throws(APIError) -> [ReadyEndpoint] {
        var found: [ReadyEndpoint] = []
        try forEach(
            DiscoveryV1.EndpointSlice.self, in: service.metadata.namespace,
            labels: "kubernetes.io/service-name=\(service.metadata.name)"
        ) { slice in
            guard let port = slice.ports.first(where: { ($0.name ?? "") == name })?.port else { return }
            for endpoint in slice.endpoints where endpoint.conditions.ready != false {
                guard let host = endpoint.addresses.first else { continue }
                found.append(
                    ReadyEndpoint(host: host, port: port, node: endpoint.nodeName, pod: endpoint.targetRef?.name))
            }
        }
        return found
    }

    /// Whether a node says that it has no kubelet to connect to. Any node can say so.
    package func isSimulated(node name: String?) throws(APIError) -> Bool {
        if admission.settings.isIsolated { return true }
        guard let name, !name.isEmpty, let node: CoreV1.Node = try find(namespace: nil, name: name)
        else { return false }
        return node.isSimulated
    }

    private func simulatesPods(on name: String?) throws(APIError) -> Bool {
        guard admission.settings.skipsSimulatedWebhooks, let simulatesPods = admission.settings.simulatesPods,
            let name, !name.isEmpty, let node: CoreV1.Node = try find(namespace: nil, name: name)
        else { return false }
        return simulatesPods(node)
    }

    /// Clients can write EndpointSlices, and a service can publish pods that are not ready.
    private func hasReadyPod(_ endpoint: ReadyEndpoint, in namespace: String) throws(APIError) -> Bool {
        guard let name = endpoint.pod, !name.isEmpty, let pod: CoreV1.Pod = try find(namespace: namespace, name: name)
        else { return false }
        return pod.isReady && pod.spec.nodeName == endpoint.node && pod.status.podIP == endpoint.host
    }

    package func forEach<Kind: MessageView>(
        _ kind: Kind.Type, in namespace: String? = nil, labels: String = "",
        where isWanted: (EncodedObject) -> Bool = { _ in true }, _ body: (Kind) -> Void
    ) throws(APIError) {
        var listing = Operation(
            caller: .system, verb: .list, of: Kind.messageType, namespace: namespace)
        listing.list.labelSelector = labels
        try list(listing).forEachObject { object throws(APIError) in
            if isWanted(object) { body(Kind(unchecked: try object.tree())) }
        }
    }
}

extension EncodedObject {
    /// ``CoreV1/Node/isSimulated`` of an encoded node. Decodes nothing else.
    package var isSimulatedNode: Bool {
        guard let annotations = try? ObjectCodec.parts(at: [1, 12], of: bytes) else { return false }
        return annotations.contains { entry in
            let entry = unsafe bytes.span.bytes.extracting(entry)
            return (try? ObjectCodec.text(at: [1], of: entry)) == CoreV1.Node.simulatedAnnotation
                && (try? ObjectCodec.text(at: [2], of: entry)) == "true"
        }
    }
}
