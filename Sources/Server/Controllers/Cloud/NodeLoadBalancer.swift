import APIClient
import Kubernetes
import SetupNodes
import Wire

/// A Service of type LoadBalancer, and the objects that decide which addresses of nodes it gets.
///
/// kube-proxy redirects all ports of a Service at each of its addresses. So a Service gets a node's address only if all
/// its ports are free there. A port belongs to the program, pod or Service that has had it first.
/// A port is granted when it is first served, and stays granted until the Service drops it.
struct NodeLoadBalancer: Sendable {
    private typealias Place = (node: BalancingNode, address: String)

    /// A warning is repeated before its event expires.
    private static let reminderPause: Duration = .seconds(1800)
    private static let problemsMax: Int = 3

    var service: CoreV1.Service
    var now: Timestamp
    var nodes: [BalancingNode] = []
    /// Other Services that use one of its ports.
    var others: [PortsOnNodes] = []
    /// The nodes with ready endpoints, if only these forward its traffic.
    var endpointNodes: Set<String> = []

    func withdraw() -> Decision {
        guard service.nodeAddressesCondition != nil else { return Decision() }
        var changed = service
        changed.status.loadBalancer = CoreV1.LoadBalancerStatus()
        changed.status.conditions.removeAll(where: Self.isOwn)
        return Decision(writes: [.updatePart(changed.tree, "status")])
    }

    func plan() -> Decision {
        let own = PortsOnNodes(service)
        let (addresses, problems) = choose(own)
        let message: String = problems.prefix(Self.problemsMax).joined(separator: "; ")
        let changed: CoreV1.Service = serving(
            at: addresses, message: message, grants: addresses.isEmpty ? keptGrants(own) : servedGrants(own))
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

    private static func isOwn(_ condition: MetaV1.Condition) -> Bool {
        condition.type == PortsOnNodes.conditionType || NodePortKey(conditionType: condition.type) != nil
    }

    /// The addresses that the Service asks for.
    private var places: [Place] {
        let wanted: String = service.spec.loadBalancerIP
        let families: [String] = service.spec.ipFamilies
        return nodes.sorted { $0.name < $1.name }.flatMap { node in
            node.addresses.filter { families.isEmpty || families.contains($0.contains(":") ? "IPv6" : "IPv4") }
                .filter { wanted.isEmpty || $0 == wanted }.map { (node, $0) }
        }
    }

    private func choose(_ own: PortsOnNodes) -> (addresses: [String], problems: [String]) {
        let wanted: String = service.spec.loadBalancerIP
        let all: [Place] = places
        guard !all.isEmpty else {
            return ([], [wanted.isEmpty ? "no node has an address for it" : "no node has the loadBalancerIP \(wanted)"])
        }
        var problems: [String] = []
        var free = all.filter { node, address in
            guard let problem = conflict(on: node, at: address, own) else { return true }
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

    private func conflict(on node: BalancingNode, at address: String, _ own: PortsOnNodes) -> String? {
        for port in service.spec.ports.map(\.onNodes) {
            let isOfProgram = node.machinePorts.contains(port) && !own.serves(port, at: address)
            let user: String? = isOfProgram ? "on node \(node.name)" : earlierUser(of: port, (node, address), own)
            if let user { return "port \(port) is in use \(user): choose another one" }
        }
        return nil
    }

    /// Names the pod or Service that had the port before this Service.
    private func earlierUser(of port: String, _ place: Place, _ own: PortsOnNodes) -> String? {
        let rival: PortsOnNodes?
        if own.holds(port, at: place.address) {
            // A grant for one address is never made after one for all nodes.
            let single = NodePortKey(port, at: place.address)
            rival =
                own.grants[single] == true
                ? winner(of: single, own)
                : others.first { $0.grants[single] == true } ?? winner(of: NodePortKey(port, at: nil), own)
        } else {
            if place.node.podPorts.contains(port) {
                return "by a pod on node \(place.node.name), or by a forwarding rule there"
            }
            rival = others.first { $0.reserves(port, at: place.address) || $0.uses(port, at: place.address) }
        }
        return rival.map { "by the Service \($0.name)" }
    }

    private func winner(of key: NodePortKey, _ own: PortsOnNodes) -> PortsOnNodes? {
        others.first { $0.grants[key] == true && $0.precedes(own) }
    }

    /// The grants of a Service without addresses.
    private func keptGrants(_ own: PortsOnNodes) -> [NodePortKey: Bool] {
        let ports: Set<String> = Set(service.spec.ports.map(\.onNodes))
        return own.grants.filter { ports.contains($0.key.port) && (!$0.value || winner(of: $0.key, own) == nil) }
    }

    /// The grants of a Service whose ports are all free at some address.
    private func servedGrants(_ own: PortsOnNodes) -> [NodePortKey: Bool] {
        let wanted: String = service.spec.loadBalancerIP
        let all: [Place] = places
        var grants: [NodePortKey: Bool] = [:]
        for port in service.spec.ports.map(\.onNodes) {
            let everywhere = NodePortKey(port, at: nil)
            // A Service that has dropped its loadBalancerIP keeps only that address if another one has the rest.
            let isFirst: Bool = own.grants[everywhere] == true || !others.contains { $0.grants[everywhere] == true }
            let getsAll: Bool = wanted.isEmpty && isFirst
            if getsAll { grants[everywhere] = true }
            for place in all {
                let isFree: Bool = earlierUser(of: port, place, own) == nil
                if isFree != getsAll { grants[NodePortKey(port, at: place.address)] = isFree }
            }
        }
        return grants
    }

    private func serving(at addresses: [String], message: String, grants: [NodePortKey: Bool]) -> CoreV1.Service {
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
        changed.status.conditions = conditions(isServed: !addresses.isEmpty, message: message, grants: grants)
        if addresses.isEmpty, service.status.loadBalancer.ingress.isEmpty {
            changed.status.loadBalancer = service.status.loadBalancer
        }
        return changed
    }

    private func conditions(isServed: Bool, message: String, grants: [NodePortKey: Bool]) -> [MetaV1.Condition] {
        let present: [MetaV1.Condition] = service.status.conditions
        let earlier: [String: MetaV1.Condition] = Dictionary(present.map { ($0.type, $0) }) { first, _ in first }
        func condition(_ type: String, _ isTrue: Bool, _ reason: String, _ message: String) -> MetaV1.Condition {
            let status: String = isTrue ? "True" : "False"
            let same: MetaV1.Condition? = earlier[type]?.status == status ? earlier[type] : nil
            if let same, same.message == message { return same }
            return MetaV1.Condition {
                $0.type = type
                $0.status = status
                $0.reason = reason
                $0.message = message
                $0.lastTransitionTime = same?.lastTransitionTime ?? now.wholeSeconds
            }
        }
        var own = [condition(PortsOnNodes.conditionType, isServed, isServed ? "Assigned" : "Refused", message)]
        own += grants.map { condition($0.key.conditionType, $0.value, $0.value ? "Granted" : "InUse", "") }
            .sorted { $0.type < $1.type }
        return own == present.filter(Self.isOwn) ? present : present.filter { !Self.isOwn($0) } + own
    }

    private func event(_ severity: EventNote.Severity, _ reason: String, _ message: String) -> Write {
        .announce(EventNote(severity, about: CoreV1.ObjectReference(to: service.tree), reason, message))
    }
}
