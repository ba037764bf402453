import APIErrors
import Kubernetes
import SetupNodes
import StoreCore
import Synchronization
import Wire

/// The allocated addresses and ports of services: those of all services in the store, and those that this member is
/// about to write.
package final class ServiceAddresses: Sendable {
    private struct Ranges {
        /// The range of the cluster, which has the address of the service `kubernetes`.
        var first: ServiceRange
        /// Those of other ServiceCIDRs that are in use, by their names.
        var further: [String: [ServiceBlock]] = [:]

        /// Returns the blocks of a family, first that of the cluster.
        func blocks(_ family: String) -> [ServiceBlock] {
            let others = further.sorted { $0.key < $1.key }.flatMap(\.value)
            return (first.blocks + others.filter { !first.cidrs.contains($0.description) })
                .filter { $0.family == family }
        }
    }

    private let inForce: Mutex<Ranges>
    /// The families of addresses that services can have. The first one is the default.
    var families: [String] { inForce.withLock { $0.first.families } }
    let nodePorts: NodePortRange
    private let state: Mutex<State>
    /// The ports of the machines' own programs, such as `32400/TCP`, by node.
    private let machinePorts: Mutex<[String: MachinePorts]> = Mutex([:])

    fileprivate struct State {
        /// The allocations of services that are being written.
        var reserved = Allocation()
        var services: [String: Allocation] = [:]
        /// All changes of services up to this revision are included.
        var seen = Revision.none
        /// The number of services for each address and port. It can be two in stores from before claims existed.
        var addresses: [UInt128: Int] = [:]
        var ports: [Int: Int] = [:]
        /// Where the next search begins, counted from the start of each band.
        var nextAddress: UInt64
        var nextPort: Int
    }

    /// The addresses and ports of a service.
    struct Allocation {
        fileprivate(set) var addresses: Set<UInt128> = []
        fileprivate(set) var ports: Set<Int> = []
        /// The revision at which the values were free.
        fileprivate(set) var seen = Revision.none

        /// The addresses and ports of a stored service; none for other objects.
        init(of object: Message) {
            guard let service = CoreV1.Service(object) else { return }
            addresses = Set(service.spec.clusterIPs.compactMap { IPAddress($0)?.number })
            ports = Set(ServiceAddresses.ports(service))
        }

        fileprivate init(seen: Revision = .none) { self.seen = seen }

        /// The names of the claim keys.
        var names: [String] {
            addresses.map { "\(IPAddress(number: $0))" } + ports.map { "port-\($0)" }
        }
    }

    /// - Parameter start: Where the search for free values begins. Members with different starts rarely allocate the
    ///   same value.
    init(_ range: ServiceRange, _ nodePorts: NodePortRange, startingAt start: UInt64) {
        self.nodePorts = nodePorts
        inForce = Mutex(Ranges(first: range))
        state = Mutex(
            State(
                nextAddress: start,
                nextPort: Int(start % UInt64(nodePorts.ports.count))))
    }

    /// Allocates the addresses of new services from another range.
    package func use(_ range: ServiceRange) { inForce.withLock { $0.first = range } }

    /// Allocates addresses from the ranges of a ServiceCIDR too, while it is ready.
    private func use(_ object: Message, isGone: Bool) {
        guard let object = NetworkingV1.ServiceCIDR(object) else { return }
        let isInUse =
            !isGone && !object.metadata.isBeingDeleted
            && object.status.conditions.isTrue("Ready")
        let ranges = isInUse ? object.spec.cidrs.compactMap { ServiceBlock($0) } : []
        inForce.withLock { $0.further[object.metadata.name] = ranges.isEmpty ? nil : ranges }
    }

    private func notePorts(ofNode object: Message, isGone: Bool) {
        let ports: MachinePorts? = isGone ? nil : CoreV1.Node(object).flatMap { MachinePorts($0) }
        machinePorts.withLock { $0[object.metadata.name] = ports }
    }

    /// Loads the existing services and observes changes.
    func follow(_ registry: Registry) throws(APIError) {
        registry.hub.observe([CoreV1.Service.messageType]) { [weak self] event in
            guard let (tree, isGone) = event.tree else { return }
            self?.update(tree, isGone: isGone, at: event.revision)
        }
        registry.hub.observe([NetworkingV1.ServiceCIDR.messageType]) { [weak self] event in
            if let (tree, isGone) = event.tree { self?.use(tree, isGone: isGone) }
        }
        try registry.load(NetworkingV1.ServiceCIDR.messageType) { use($0, isGone: false) }
        registry.hub.observe([CoreV1.Node.messageType]) { [weak self] event in
            if let (tree, isGone) = event.tree { self?.notePorts(ofNode: tree, isGone: isGone) }
        }
        try registry.load(CoreV1.Node.messageType) { notePorts(ofNode: $0, isGone: false) }
        let revision = registry.storage.revision
        try registry.load(CoreV1.Service.messageType) {
            update($0, isGone: false, at: revision)
        }
        state.withLock { $0.seen = max($0.seen, revision) }
    }

    private func update(_ tree: Message, isGone: Bool, at revision: Revision) {
        guard let service = CoreV1.Service(tree) else { return }
        let key = "\(service.metadata.namespace)/\(service.metadata.name)"
        state.withLock { state in
            state.seen = max(state.seen, revision)
            if let before = state.services.removeValue(forKey: key) { state.count(before, by: -1) }
            guard !isGone else { return }
            let held = Allocation(of: tree)
            state.services[key] = held
            state.count(held, by: 1)
        }
    }

    /// Allocates missing addresses and ports for a service, and reserves the requested ones.
    ///
    /// - Parameter old: The stored service, which keeps its addresses.
    /// - Throws: 422 if a requested value is allocated or out of range, or if no value is free.
    func allocate(_ tree: inout Message, old: Message? = nil) throws(APIError) -> Allocation {
        guard var service = CoreV1.Service(tree) else { return Allocation() }
        let before = old.flatMap { CoreV1.Service($0) }
        var allocation = Allocation(seen: state.withLock { $0.seen })
        do throws(APIError) {
            try allocateAddress(&service, before, &allocation)
            try allocatePorts(&service, before, &allocation)
            try checkMachinePorts(service, before)
        } catch {
            release(allocation)
            throw error
        }
        tree = service.tree
        return allocation
    }

    /// Releases a reservation after the service was written, or after the write failed.
    func release(_ allocation: Allocation) {
        state.withLock { state in
            state.reserved.addresses.subtract(allocation.addresses)
            state.reserved.ports.subtract(allocation.ports)
        }
    }

    private static func ports(_ service: CoreV1.Service) -> [Int] {
        service.spec.ports.map(\.nodePort).filter { $0 != 0 }
            + (service.spec.healthCheckNodePort == 0 ? [] : [service.spec.healthCheckNodePort])
    }

    private func allocateAddress(
        _ service: inout CoreV1.Service, _ before: CoreV1.Service?, _ allocation: inout Allocation
    ) throws(APIError) {
        guard service.spec.type != "ExternalName", service.spec.clusterIP != "None" else { return }
        var addresses = service.spec.clusterIPs
        if addresses.isEmpty, !service.spec.clusterIP.isEmpty { addresses = [service.spec.clusterIP] }
        let kept = before?.spec.clusterIPs ?? []
        for address in addresses where !kept.contains(address) {
            allocation.addresses.insert(try reserve(address, for: service))
        }
        let families = service.spec.ipFamilies.isEmpty ? Array(families.prefix(1)) : service.spec.ipFamilies
        for family in families.dropFirst(addresses.count) {
            let address = try freeAddress(family, for: service)
            allocation.addresses.insert(address)
            addresses.append("\(IPAddress(number: address))")
        }
        (service.spec.clusterIP, service.spec.clusterIPs) = (addresses.first ?? "", addresses)
    }

    private func reserve(_ text: String, for service: CoreV1.Service) throws(APIError) -> UInt128 {
        let address = IPAddress(text)
        let blocks = inForce.withLock { $0.blocks(address?.isIPv6 == true ? "IPv6" : "IPv4") }
        guard let number = address?.number, blocks.contains(where: { $0.contains(number) }) else {
            throw invalid(
                service, "spec.clusterIPs", "[\"\(text)\"]",
                "failed to allocate IP \(text): the provided IP is not in the valid range. "
                    + "The range of valid IPs is \(blocks.first?.description ?? "")")
        }
        guard state.withLock({ $0.reserve(address: number) }) else {
            throw invalid(
                service, "spec.clusterIPs", "[\"\(text)\"]",
                "failed to allocate IP \(text): provided IP is already allocated")
        }
        return number
    }

    private func freeAddress(_ family: String, for service: CoreV1.Service) throws(APIError) -> UInt128 {
        let (blocks, first) = inForce.withLock { ($0.blocks(family), $0.first.blocks[0].first) }
        let free = state.withLock { state -> UInt128? in
            for block in blocks {
                for band in block.bands {
                    for _ in band {
                        let size = band.upperBound - band.lowerBound + 1
                        let address = band.lowerBound + UInt128(state.nextAddress) % size
                        state.nextAddress &+= 1
                        // The service `kubernetes` gets it, maybe later than the first services of others.
                        if address == first + 1 { continue }
                        if state.reserve(address: address) { return address }
                    }
                }
            }
            return nil
        }
        guard let free else {
            throw .internalError(
                "failed to allocate a serviceIP for Service \(service.metadata.name.quoted): range is full")
        }
        return free
    }

    private func allocatePorts(
        _ service: inout CoreV1.Service, _ before: CoreV1.Service?, _ allocation: inout Allocation
    ) throws(APIError) {
        guard ["NodePort", "LoadBalancer"].contains(service.spec.type) else { return }
        let isForAll = service.spec.allocateLoadBalancerNodePorts != false || service.spec.type == "NodePort"
        var own = Set(before.map(Self.ports) ?? [])
        var ports = service.spec.ports
        var byPort = Dictionary(ports.filter { $0.nodePort != 0 }.map { ($0.port, $0.nodePort) }) { first, _ in first }
        for index in ports.indices {
            var asked = ports[index].nodePort
            if asked == 0, !isForAll { continue }
            if asked == 0, before == nil {
                // One port for several protocols, such as DNS, has one node port in a new service.
                asked = byPort[ports[index].port] ?? 0
                ports[index].nodePort = asked
            }
            if asked != 0, own.contains(asked) { continue }
            ports[index].nodePort = asked == 0 ? try freePort() : try reserve(port: asked, service, index)
            allocation.ports.insert(ports[index].nodePort)
            own.insert(ports[index].nodePort)
            if asked == 0 { byPort[ports[index].port] = ports[index].nodePort }
        }
        service.spec.ports = ports
        guard service.spec.type == "LoadBalancer", service.spec.externalTrafficPolicy == "Local" else { return }
        let asked = service.spec.healthCheckNodePort
        if asked != 0, own.contains(asked) { return }
        if asked == 0 {
            service.spec.healthCheckNodePort = try freePort()
        } else if let problem = reserve(port: asked) {
            throw .internalError("failed to allocate requested HealthCheck NodePort \(asked): \(problem)")
        }
        allocation.ports.insert(service.spec.healthCheckNodePort)
    }

    /// Rejects a new node port that kube-proxy would take from a program.
    private func checkMachinePorts(_ service: CoreV1.Service, _ before: CoreV1.Service?) throws(APIError) {
        for (index, port) in service.spec.ports.enumerated() where port.nodePort != 0 {
            guard let node = machine(where: { $0.ofPrograms.contains("\(port.nodePort)/\(port.protocol)") }),
                before?.spec.ports.contains(where: { $0.nodePort == port.nodePort && $0.protocol == port.protocol })
                    != true
            else { continue }
            throw invalid(
                service, "spec.ports[\(index)].nodePort", "\(port.nodePort)",
                "a program of node \(node) has this port: choose another one")
        }
    }

    private func machine(where uses: (MachinePorts) -> Bool) -> String? {
        machinePorts.withLock { all in all.first { uses($0.value) }?.key }
    }

    private func isUsedOnAMachine(_ port: Int) -> Bool {
        let names: Set<String> = ["\(port)/TCP", "\(port)/UDP"]
        return machine { !$0.ofPrograms.isDisjoint(with: names) || !$0.ofPods.isDisjoint(with: names) } != nil
    }

    /// Returns why a port cannot be had; nil if it is reserved now.
    private func reserve(port: Int) -> String? {
        guard nodePorts.ports.contains(port) else {
            return "provided port is not in the valid range. The range of valid ports is \(nodePorts)"
        }
        return state.withLock { $0.reserve(port: port) } ? nil : "provided port is already allocated"
    }

    private func reserve(port: Int, _ service: CoreV1.Service, _ index: Int) throws(APIError) -> Int {
        guard let problem = reserve(port: port) else { return port }
        throw invalid(service, "spec.ports[\(index)].nodePort", "\(port)", problem)
    }

    private func freePort() throws(APIError) -> Int {
        let free = state.withLock { state -> Int? in
            for band in nodePorts.bands {
                for _ in band {
                    let port = band.lowerBound + state.nextPort % band.count
                    state.nextPort += 1
                    guard state.ports[port] == nil, !isUsedOnAMachine(port) else { continue }
                    if state.reserve(port: port) { return port }
                }
            }
            return nil
        }
        guard let free else {
            throw .internalError("failed to allocate a nodePort: range is full")
        }
        return free
    }

    private func invalid(
        _ service: CoreV1.Service, _ field: String, _ value: String, _ detail: String
    ) -> APIError {
        .invalid(
            GroupKind(kind: "Service"), service.metadata.name,
            causes: [
                APIError.Cause(
                    reason: "FieldValueInvalid", message: "Invalid value: \(value): \(detail)",
                    field: field)
            ])
    }
}

extension ServiceAddresses.State {
    fileprivate mutating func count(_ held: ServiceAddresses.Allocation, by step: Int) {
        for address in held.addresses {
            let count = (addresses[address] ?? 0) + step
            addresses[address] = count == 0 ? nil : count
        }
        for port in held.ports {
            let count = (ports[port] ?? 0) + step
            ports[port] = count == 0 ? nil : count
        }
    }

    /// Returns whether the address was free.
    fileprivate mutating func reserve(address: UInt128) -> Bool {
        addresses[address] == nil && reserved.addresses.insert(address).inserted
    }

    /// Returns whether the port was free.
    fileprivate mutating func reserve(port: Int) -> Bool {
        ports[port] == nil && reserved.ports.insert(port).inserted
    }
}
