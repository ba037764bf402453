import APIClient
import Kubernetes
import Wire

/// A Service of type LoadBalancer, and the objects that decide which addresses of nodes it gets.
///
/// kube-proxy redirects all ports of a Service at each of its addresses. So a Service gets a node's address only if all
/// its ports are free there. The machine's own programs come first, and then the Service that has the port already.
struct NodeLoadBalancer: Sendable {
    /// Marks a status that this controller has written.
    static let conditionType: String = "martlet.dev/NodeAddresses"
    /// A warning is repeated before its event expires.
    private static let reminderPause: Duration = .seconds(1800)
    private static let problemsMax: Int = 3

    var service: CoreV1.Service
    var now: Timestamp
    var nodes: [BalancingNode] = []
    /// Other Services that use one of its ports.
    var others: [CoreV1.Service] = []
    /// The nodes with ready endpoints, if only these forward its traffic.
    var endpointNodes: Set<String> = []

    func withdraw() -> Decision {
        guard service.nodeAddressesCondition != nil else { return Decision() }
        var changed = service
        changed.status.loadBalancer = CoreV1.LoadBalancerStatus()
        changed.status.conditions.removeAll { $0.type == Self.conditionType }
        return Decision(writes: [.updatePart(changed.tree, "status")])
    }

    func plan() -> Decision {
        let (addresses, problems) = choose()
        let message: String = problems.prefix(Self.problemsMax).joined(separator: "; ")
        let changed: CoreV1.Service = serving(at: addresses, message: message)
        var decision = Decision()
        if changed != service {
            decision.writes.append(.updatePart(changed.tree, "status"))
            if problems.isEmpty {
                decision.writes.append(event(.normal, "EnsuredLoadBalancer", "Ensured load balancer"))
            }
        }
        guard !problems.isEmpty else { return decision }
        decision.writes.append(event(.warning, "SyncLoadBalancerFailed", "Error syncing load balancer: \(message)"))
        decision.requeueAfter = Self.reminderPause
        return decision
    }

    private func choose() -> (addresses: [String], problems: [String]) {
        let wanted: String = service.spec.loadBalancerIP
        let families: [String] = service.spec.ipFamilies
        let all: [(node: BalancingNode, address: String)] = nodes.sorted { $0.name < $1.name }.flatMap { node in
            node.addresses.filter { families.isEmpty || families.contains($0.contains(":") ? "IPv6" : "IPv4") }
                .filter { wanted.isEmpty || $0 == wanted }.map { (node, $0) }
        }
        guard !all.isEmpty else {
            return ([], [wanted.isEmpty ? "no node has an address for it" : "no node has the loadBalancerIP \(wanted)"])
        }
        let uses: [PortUse] = others.flatMap(\.portUses).sorted { $0.service < $1.service }
        var problems: [String] = []
        var free = all.filter { node, address in
            guard let problem = conflict(on: node, at: address, uses) else { return true }
            if problems.count < Self.problemsMax, !problems.contains(problem) { problems.append(problem) }
            return false
        }
        // If no node qualifies, the Service keeps its ports. Its pods may still be serving.
        if free.contains(where: \.node.isReady) { free.removeAll { !$0.node.isReady } }
        if free.contains(where: { endpointNodes.contains($0.node.name) }) {
            free.removeAll { !endpointNodes.contains($0.node.name) }
        }
        var seen: Set<String> = []
        return (free.map(\.address).filter { seen.insert($0).inserted }, problems)
    }

    private func conflict(on node: BalancingNode, at address: String, _ uses: [PortUse]) -> String? {
        for port in service.spec.ports.map(\.onNodes) {
            if node.takenPorts.contains(port) {
                return "port \(port) is in use on node \(node.name): choose another one"
            }
            let use: PortUse? = uses.first { use in
                use.port == port
                    && (use.addresses?.contains(address) != false
                        || (use.followsNodes && service.spec.loadBalancerIP.isEmpty))
            }
            if let use { return "port \(port) is in use by the Service \(use.service): choose another one" }
        }
        return nil
    }

    private func serving(at addresses: [String], message: String) -> CoreV1.Service {
        let ports: [CoreV1.PortStatus] = service.spec.ports.map { port in
            CoreV1.PortStatus {
                $0.port = port.port
                $0.protocol = port.protocol
            }
        }
        var changed = service
        changed.status.loadBalancer = CoreV1.LoadBalancerStatus()
        for address in addresses {
            changed.status.loadBalancer.ingress.append(
                CoreV1.LoadBalancerIngress {
                    $0.ip = address
                    $0.ipMode = "VIP"
                    $0.ports = ports
                })
        }
        let earlier: MetaV1.Condition? = service.nodeAddressesCondition
        let status: String = addresses.isEmpty ? "False" : "True"
        let reason: String = addresses.isEmpty ? "Refused" : "Assigned"
        if earlier?.status != status || earlier?.message != message {
            changed.status.conditions.removeAll { $0.type == Self.conditionType }
            changed.status.conditions.append(
                MetaV1.Condition {
                    $0.type = Self.conditionType
                    $0.status = status
                    $0.reason = reason
                    $0.message = message
                    $0.lastTransitionTime = earlier?.status == status ? earlier?.lastTransitionTime : now.wholeSeconds
                })
        }
        if addresses.isEmpty, service.status.loadBalancer.ingress.isEmpty {
            changed.status.loadBalancer = service.status.loadBalancer
        }
        return changed
    }

    private func event(_ severity: EventNote.Severity, _ reason: String, _ message: String) -> Write {
        .announce(EventNote(severity, about: CoreV1.ObjectReference(to: service.tree), reason, message))
    }
}
