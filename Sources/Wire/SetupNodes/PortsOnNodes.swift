import Kubernetes
import Wire

/// The ports that a Service has at the addresses of nodes.
///
/// Grants are conditions in its status, which the Service's users cannot write.
package struct PortsOnNodes: Sendable {
    /// Marks a status that the controller of node load balancers has written.
    package static let conditionType: String = "martlet.dev/NodeAddresses"

    /// `NAMESPACE/NAME`
    package let name: String
    /// True for a granted port. False excepts one address from a grant for all nodes: something had the port there first.
    package let grants: [NodePortKey: Bool]
    private let service: CoreV1.Service
    /// The addresses that the controller has assigned.
    private let served: Set<String>
    /// False for a status of 0.3.0, whose grants are the ports that it serves.
    private let hasRecordedGrants: Bool
    private let nodePorts: Set<String>
    /// Its external IPs, and the addresses from another controller.
    private let fixedAddresses: Set<String>
    private let fixedPorts: Set<String>

    package init(_ service: CoreV1.Service) {
        let ingress: [CoreV1.LoadBalancerIngress] = service.status.loadBalancer.ingress
        let addresses: [String] = ingress.map(\.ip)
        let isOwn: Bool = service.nodeAddressesCondition != nil
        var grants: [NodePortKey: Bool] = [:]
        for condition in service.status.conditions where isOwn {
            if let key = NodePortKey(conditionType: condition.type) { grants[key] = condition.status == "True" }
        }
        hasRecordedGrants = !grants.isEmpty
        if isOwn, grants.isEmpty, let first = ingress.first {
            let address: String? = service.spec.loadBalancerIP.isEmpty ? nil : first.ip
            for port in first.ports { grants[NodePortKey("\(port.port)/\(port.protocol)", at: address)] = true }
        }
        self.grants = grants
        self.service = service
        name = "\(service.metadata.namespace)/\(service.metadata.name)"
        served = isOwn ? Set(addresses) : []
        nodePorts = Set(service.spec.ports.filter { $0.nodePort != 0 }.map { "\($0.nodePort)/\($0.protocol)" })
        let fixed: [String] = service.spec.externalIPs + (isOwn ? [] : addresses)
        fixedAddresses = Set(fixed)
        fixedPorts = fixed.isEmpty ? [] : Set(service.spec.ports.map(\.onNodes))
    }

    /// The ports that it has at any address.
    package var all: Set<String> { nodePorts.union(fixedPorts).union(grants.keys.map(\.port)) }

    /// Whether a grant includes the address, even if the Service has to wait there.
    package func reserves(_ port: String, at address: String) -> Bool {
        grants[NodePortKey(port, at: address)] == true || grants[NodePortKey(port, at: nil)] == true
    }

    /// Whether it has the port at this address before all pods and other Services.
    package func holds(_ port: String, at address: String) -> Bool {
        guard hasRecordedGrants || served.contains(address) else { return false }
        return grants[NodePortKey(port, at: address)] ?? grants[NodePortKey(port, at: nil)] ?? false
    }

    /// Whether its status has the port at this address now. 0.3.0 may have taken it from a program.
    package func serves(_ port: String, at address: String) -> Bool {
        hasRecordedGrants && served.contains(address)
            && service.status.loadBalancer.ingress.contains { ingress in
                ingress.ip == address && ingress.ports.contains { "\($0.port)/\($0.protocol)" == port }
            }
    }

    /// Whether kube-proxy redirects the port to it without a grant.
    package func uses(_ port: String, at address: String) -> Bool {
        nodePorts.contains(port) || (fixedPorts.contains(port) && fixedAddresses.contains(address))
    }

    /// Decides between two Services that have the same grant, as after an undelete.
    package func precedes(_ other: PortsOnNodes) -> Bool {
        if served.isEmpty != other.served.isEmpty { return other.served.isEmpty }
        guard let own = service.metadata.creationTimestamp, let others = other.service.metadata.creationTimestamp,
            own != others
        else { return name < other.name }
        return own < others
    }
}

extension CoreV1.ServicePort {
    /// `80/TCP`
    package var onNodes: String { "\(port)/\(self.protocol)" }
}

extension CoreV1.Service {
    package var nodeAddressesCondition: MetaV1.Condition? { status.conditions.find(PortsOnNodes.conditionType) }

    /// False if another controller has given it an address.
    package var wantsNodeAddresses: Bool {
        spec.type == "LoadBalancer" && spec.loadBalancerClass == nil
            && (status.loadBalancer.ingress.isEmpty || nodeAddressesCondition != nil)
    }
}
