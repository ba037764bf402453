import APIClient
import Kubernetes
import Wire

/// A port that kube-proxy redirects to a Service at addresses that may be those of nodes.
struct PortUse: Sendable {
    /// `NAMESPACE/NAME`
    let service: String
    /// `80/TCP`
    let port: String
    /// Nil for all addresses of all nodes.
    var addresses: [String]?
    /// Whether the Service also gets the port on nodes that are added.
    var followsNodes: Bool = false
}

extension CoreV1.ServicePort {
    var onNodes: String { "\(port)/\(self.protocol)" }
}

extension CoreV1.Service {
    var nodeAddressesCondition: MetaV1.Condition? {
        status.conditions.find(NodeLoadBalancer.conditionType)
    }

    /// False if another controller has given it an address.
    var wantsNodeAddresses: Bool {
        spec.type == "LoadBalancer" && spec.loadBalancerClass == nil
            && (status.loadBalancer.ingress.isEmpty || nodeAddressesCondition != nil)
    }

    /// The ports of a node load balancer are those in its status, so that an edit cannot take another Service's port.
    var portUses: [PortUse] {
        let key: String = ObjectKey(of: tree).description
        let ingress: [CoreV1.LoadBalancerIngress] = status.loadBalancer.ingress
        let isOwn: Bool = nodeAddressesCondition != nil
        let fixed: [String] = spec.externalIPs + (isOwn ? [] : ingress.map(\.ip))
        var uses: [PortUse] = []
        for port in spec.ports {
            if port.nodePort != 0 { uses.append(PortUse(service: key, port: "\(port.nodePort)/\(port.protocol)")) }
            if !fixed.isEmpty { uses.append(PortUse(service: key, port: port.onNodes, addresses: fixed)) }
        }
        let addresses: [String] = ingress.map(\.ip)
        for port in isOwn ? ingress.first?.ports ?? [] : [] {
            uses.append(
                PortUse(
                    service: key, port: "\(port.port)/\(port.protocol)", addresses: addresses,
                    followsNodes: spec.loadBalancerIP.isEmpty))
        }
        return uses
    }
}
