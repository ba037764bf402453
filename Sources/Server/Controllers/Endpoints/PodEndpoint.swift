import APIClient
import Kubernetes
import Wire

/// The address of a pod, and whether it can receive requests.
struct PodEndpoint: Hashable, Sendable {
    let pod: CoreV1.Pod
    let isServing: Bool
    let isTerminating: Bool

    /// Nil if the pod has no address, or has ended.
    init?(_ pod: CoreV1.Pod) {
        guard !pod.status.podIP.isEmpty, !pod.hasEnded else { return nil }
        self.pod = pod
        isServing = pod.isReady
        isTerminating = pod.metadata.isBeingDeleted
    }

    /// The pod's address in a family, `IPv4` or `IPv6`.
    func address(_ family: String) -> String? {
        let addresses = [pod.status.podIP] + pod.status.podIPs.map(\.ip)
        return addresses.first { $0.contains(":") == (family == "IPv6") }
    }

    var reference: CoreV1.ObjectReference {
        CoreV1.ObjectReference {
            $0.kind = "Pod"
            $0.namespace = pod.metadata.namespace
            $0.name = pod.metadata.name
            $0.uid = pod.metadata.uid
        }
    }

    /// The pod's host name within the service's domain, if the pod requests one.
    func hostname(in service: CoreV1.Service) -> String? {
        let spec = pod.spec
        let isNamed = !spec.hostname.isEmpty && spec.subdomain == service.metadata.name
        return isNamed ? spec.hostname : nil
    }

    /// The ports of a Service that the pod has, each with its number in the pod.
    func numbers(of ports: [CoreV1.ServicePort]) -> [(port: CoreV1.ServicePort, number: Int)] {
        // The caller builds a message for each port of each pod.
        guard Budget.spend(bytes: ports.count * 128) else { return [] }
        var named: [[String]: Int]?
        return ports.compactMap { port in
            switch port.targetPort {
            case .int(let number)?: return (port, number == 0 ? port.port : number)
            case nil: return (port, port.port)
            case .string(let name)?:
                named = named ?? numbersByNameAndProtocol
                return (named?[[name, port.protocol]]).map { (port, $0) }
            }
        }
    }

    private var numbersByNameAndProtocol: [[String]: Int] {
        let ports = (pod.spec.containers + pod.spec.initContainers.filter(\.isSidecar)).flatMap(\.ports)
        return Dictionary(ports.map { ([$0.name, $0.protocol], $0.containerPort) }) { first, _ in first }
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
