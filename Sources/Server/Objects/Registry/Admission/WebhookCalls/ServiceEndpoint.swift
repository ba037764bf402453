import APIErrors
import Kubernetes
import Wire

/// The address at which the API server reaches a service of the cluster. The server has no cluster network.
package enum ServiceEndpoint: Equatable {
    /// - Parameter host: An IP address, or the name of a service outside the cluster.
    case address(host: String, port: Int)
    /// All pods of the service are on simulated nodes, or will be.
    case simulated
}

/// Why a service has no endpoint, with Kubernetes' message.
package struct ServiceEndpointError: Error {
    package let message: String

    package init(message: String) { self.message = message }
}

extension Registry {
    /// The number of nodes to check for where a pending pod will run.
    private static let nodesMax = 100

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
            let ready = try readyEndpoints(of: service, port: served.name)
            let skips = admission.settings.skipsSimulatedWebhooks
            var real = ready
            if skips {
                real = []
                for endpoint in ready where try !isSimulated(node: endpoint.node) {
                    real.append(endpoint)
                }
            }
            if !real.isEmpty {
                let drawn = real[Int(environment.random() % UInt64(real.count))]
                return .address(host: drawn.host, port: drawn.port)
            }
            if skips {
                if !ready.isEmpty { return .simulated }
                if try isToBeSimulated(service) { return .simulated }
            }
            throw .failure("no endpoints available for service \(name.quoted)")
        } catch {
            throw ServiceEndpointError(message: error.message)
        }
    }

    private struct ReadyEndpoint {
        let host: String
        let port: Int
        let node: String?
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
                found.append(ReadyEndpoint(host: host, port: port, node: endpoint.nodeName))
            }
        }
        return found
    }

    package func isSimulated(node name: String?) throws(APIError) -> Bool {
        if admission.settings.isIsolated { return true }
        guard let name, !name.isEmpty, let node: CoreV1.Node = try find(namespace: nil, name: name)
        else { return false }
        return node.isSimulated
    }

    /// Whether a service without endpoints selects only pods on simulated nodes, or pending pods in a cluster with only
    /// simulated nodes.
    private func isToBeSimulated(_ service: CoreV1.Service) throws(APIError) -> Bool {
        guard !service.spec.selector.isEmpty else { return false }
        var nodes: Set<String> = []
        try forEach(
            CoreV1.Pod.self, in: service.metadata.namespace,
            labels: LabelSelector(service.spec.selector).description
        ) { pod in nodes.insert(pod.spec.nodeName) }
        if nodes.isEmpty || nodes.contains("") {
            var kinds: Set<Bool> = []
            try forEach(CoreV1.Node.self, countMax: Self.nodesMax) { kinds.insert($0.isSimulated) }
            guard kinds == [true] else { return false }
        }
        for node in nodes where !node.isEmpty {
            guard try isSimulated(node: node) else { return false }
        }
        return true
    }

    package func forEach<Kind: MessageView>(
        _ kind: Kind.Type, in namespace: String? = nil, labels: String = "", countMax: Int = 0,
        where isWanted: (EncodedObject) -> Bool = { _ in true }, _ body: (Kind) -> Void
    ) throws(APIError) {
        var listing = Operation(
            caller: .system, verb: .list, of: Kind.messageType, namespace: namespace)
        listing.list.labelSelector = labels
        listing.list.limit = countMax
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
