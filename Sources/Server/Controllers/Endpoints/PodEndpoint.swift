import APIClient
import Kubernetes
import Wire

/// What a Service publishes of one pod in one address family.
struct PodEndpoint: Sendable {
    let pod: PodDigest
    let address: String
    let hostname: String?
    /// The position of its ports in ``ServicePorts/lists``.
    let ports: Int

    var node: String? { pod.isBound ? pod.node : nil }

    func reference(in namespace: String) -> CoreV1.ObjectReference {
        CoreV1.ObjectReference {
            $0.kind = "Pod"
            $0.namespace = namespace
            $0.name = pod.name
            $0.uid = pod.uid
        }
    }
}

/// The ports of a Service, as the pods have them. Only one pod is decoded for each set of named ports.
struct ServicePorts {
    typealias List = [(port: CoreV1.ServicePort, number: Int)]

    /// Each has the ports of the Service that some pods have, with their numbers in these pods.
    private(set) var lists: [List] = []
    private let ports: [CoreV1.ServicePort]
    private let hasNames: Bool
    private var byPortsHash: [Int: Int] = [:]
    private var byNumbers: [[Int?]: Int] = [:]

    init(_ service: CoreV1.Service) {
        ports = service.spec.ports
        hasNames = ports.contains { if case .string? = $0.targetPort { true } else { false } }
    }

    /// Returns the position of the pod's list.
    mutating func add(_ pod: PodDigest) -> Int {
        guard hasNames || lists.isEmpty else { return 0 }
        if let known = byPortsHash[pod.portsHash] { return known }
        let named: [[String]: Int] = hasNames ? pod.pod.namedPorts : [:]
        // The caller builds a message for each port of each list.
        let numbers: [Int?] = (Budget.spend(bytes: ports.count * 128) ? ports : []).map { port in
            switch port.targetPort {
            case .int(let number)?: number == 0 ? port.port : number
            case nil: port.port
            case .string(let name)?: named[[name, port.protocol]]
            }
        }
        let position: Int = byNumbers[numbers] ?? lists.count
        if position == lists.count {
            lists.append(zip(ports, numbers).compactMap { port, found in found.map { (port, $0) } })
        }
        byNumbers[numbers] = position
        byPortsHash[pod.portsHash] = position
        return position
    }
}

extension ObservedService {
    /// The pods that have an address of a family, `IPv4` or `IPv6`, and have not ended.
    func endpoints(_ family: String) -> (endpoints: [PodEndpoint], ports: [ServicePorts.List]) {
        let (name, isIPv6) = (service.metadata.name, family == "IPv6")
        var ports: ServicePorts = ServicePorts(service)
        let endpoints: [PodEndpoint] = pods.compactMap { pod in
            guard !pod.hasEnded, let address = pod.address(isIPv6: isIPv6) else { return nil }
            return PodEndpoint(pod: pod, address: address, hostname: pod.hostname(in: name), ports: ports.add(pod))
        }
        return (Budget.spend(steps: endpoints.count) ? endpoints : [], ports.lists)
    }
}

extension CoreV1.Service {
    var isHeadless: Bool { spec.clusterIP == "None" }

    /// Whether the service selects pods. Otherwise a client maintains its endpoints.
    var selectsPods: Bool { !spec.selector.isEmpty && spec.type != "ExternalName" }

    /// `IPv4`, `IPv6`
    var addressFamilies: [String] {
        if !spec.ipFamilies.isEmpty { return spec.ipFamilies }
        return [spec.clusterIP.contains(":") ? "IPv6" : "IPv4"]
    }

    /// The labels that are copied to the service's endpoints.
    var endpointLabels: [String: String] {
        var labels = metadata.labels
        labels[EndpointLabel.headless] = isHeadless ? "" : nil
        return labels
    }
}

enum EndpointLabel {
    static let headless = "service.kubernetes.io/headless"
    static let service = "kubernetes.io/service-name"
    static let sliceManager = "endpointslice.kubernetes.io/managed-by"
    static let endpointsManager = "endpoints.kubernetes.io/managed-by"
}
