import APIErrors
import Kubernetes
import SetupNodes
import Wire

struct ServiceHooks: KindHooks {
    /// Rejects a new use of a node's address as an external IP, if a load balancer or the machine has the port there.
    /// kube-proxy would redirect that port at once.
    func errors(
        in object: Message, replacing old: Message?, _ operation: Operation, _ registry: Registry
    ) throws(APIError) -> [FieldError] {
        guard let service = CoreV1.Service(object), !service.spec.externalIPs.isEmpty else { return [] }
        let before: CoreV1.Service? = old.flatMap { CoreV1.Service($0) }
        let addresses: Set<String> = Set(service.spec.externalIPs)
        let newAddresses: Set<String> = addresses.subtracting(before?.spec.externalIPs ?? [])
        let ports: Set<String> = Set(service.spec.ports.map(\.onNodes))
        let newPorts: Set<String> = ports.subtracting(before?.spec.ports.map(\.onNodes) ?? [])
        guard !newAddresses.isEmpty || !newPorts.isEmpty else { return [] }
        let nodes: [CoreV1.Node] = try registry.all(CoreV1.Node.self)
        let places: [(node: String, address: String, isListed: Bool, taken: Set<String>)] = nodes.flatMap { node in
            let (listed, machine) = (BalancingNode(node)?.addresses ?? [], MachinePorts(node))
            return Set(listed + (machine?.addresses ?? [])).filter(addresses.contains).sorted().compactMap { address in
                let taken: Set<String> = machine?.ports(at: address) ?? []
                let isListed: Bool = listed.contains(address)
                return isListed || !taken.isEmpty ? (node.metadata.name, address, isListed, taken) : nil
            }
        }
        guard !places.isEmpty else { return [] }
        let holders: [PortsOnNodes] = try registry.all(CoreV1.Service.self).filter {
            $0.nodeAddressesCondition != nil
                && ($0.metadata.namespace != service.metadata.namespace || $0.metadata.name != service.metadata.name)
        }.map { PortsOnNodes($0) }
        for (node, address, isListed, ofMachine) in places {
            let added: Set<String> = newAddresses.contains(address) ? ports : newPorts
            let granted: [String] =
                isListed ? holders.flatMap { one in one.all.filter { one.holds($0, at: address) } } : []
            guard let port = ofMachine.union(granted).intersection(added).min() else { continue }
            let detail: String =
                "a LoadBalancer or a program of node \(node) has port \(port) at \(address): choose another one"
            return [FieldError(.forbidden, field: "spec.externalIPs", detail: detail)]
        }
        return []
    }

    /// Allocates cluster IPs and node ports.
    func reserve(
        for object: inout Message, replacing old: Message?, _ operation: Operation, _ registry: Registry
    ) throws(APIError) -> Reservation? {
        // Checked before the allocation, in which the existing service's own address would be a conflict.
        if old == nil { try registry.checkIsFree(object.metadata.name, operation) }
        let addresses = registry.addresses
        let allocation = try addresses.allocate(&object, old: old)
        let claims = allocation.names
        guard !claims.isEmpty else { return nil }
        return Reservation(claims: claims, seen: allocation.seen) { addresses.release(allocation) }
    }

    func claims(of object: Message) -> [String] { ServiceAddresses.Allocation(of: object).names }
}
