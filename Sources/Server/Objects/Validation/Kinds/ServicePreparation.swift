internal import Kubernetes
internal import Wire

/// What the server puts into a service that is created or changed: fields that follow from others,
/// and what was allocated for the service before.
enum ServicePreparation {
    /// - Parameter families: Those of the cluster's addresses for services.
    static func create(_ service: inout CoreV1.Service, _ families: [String]) {
        if !service.spec.clusterIP.isEmpty, service.spec.clusterIPs.isEmpty {
            service.spec.clusterIPs = [service.spec.clusterIP]
        }
        fillFamilies(&service, nil, families)
    }

    /// A client may leave out what was allocated, and need not know of fields that came later.
    static func update(_ new: inout CoreV1.Service, _ stored: CoreV1.Service, _ families: [String]) {
        var old = stored
        if let address = old.spec.clusterIPs.first, address != old.spec.clusterIP {
            // Older versions stored a change of `clusterIP` beside the address that the service has.
            if new.spec.clusterIP == old.spec.clusterIP { new.spec.clusterIP = address }
            old.spec.clusterIP = address
        }
        keepAllocated(&new, old)
        coupleAddresses(&new, old)
        fillFamilies(&new, old, families)
        dropWhatTypeNeeded(&new, old)
    }

    // MARK: Addresses

    /// A client that sets `clusterIP` alone means `clusterIPs` as well.
    private static func coupleAddresses(_ new: inout CoreV1.Service, _ old: CoreV1.Service) {
        let (address, before) = (new.spec.clusterIP, old.spec.clusterIP)
        if address == before {
            if new.spec.clusterIPs.isEmpty { new.spec.clusterIPs = old.spec.clusterIPs }
        } else if new.spec.clusterIPs == old.spec.clusterIPs {
            new.spec.clusterIPs = address.isEmpty ? [] : [address]
        }
    }

    /// A service without an address and without a selector may have endpoints of any family, also of those that the
    /// cluster does not have.
    ///
    /// - Source: initIPFamilyFields in pkg/registry/core/service/storage/alloc.go.
    private static func fillFamilies(_ new: inout CoreV1.Service, _ old: CoreV1.Service?, _ families: [String]) {
        guard new.spec.type != "ExternalName" else {
            new.spec.internalTrafficPolicy = nil
            return
        }
        // Such a service stays as it is when the cluster gets or loses a family.
        if let old, old.spec.type == new.spec.type, new.spec.ipFamilyPolicy == "PreferDualStack",
            [nil, "PreferDualStack"].contains(old.spec.ipFamilyPolicy), new.spec.clusterIPs == old.spec.clusterIPs,
            new.spec.ipFamilies == old.spec.ipFamilies
        {
            return
        }
        let isOpen = new.spec.clusterIP == "None" && new.spec.selector.isEmpty
        let policy =
            new.spec.ipFamilyPolicy ?? old?.spec.ipFamilyPolicy
            ?? (isOpen ? "RequireDualStack" : "SingleStack")
        new.spec.ipFamilyPolicy = policy
        if policy == "SingleStack", let old {
            if new.spec.clusterIPs == old.spec.clusterIPs { new.spec.clusterIPs = Array(old.spec.clusterIPs.prefix(1)) }
            if new.spec.ipFamilies == old.spec.ipFamilies { new.spec.ipFamilies = Array(old.spec.ipFamilies.prefix(1)) }
        }
        // Those of addresses without a family, as far as the cluster has them.
        let unnamed = new.spec.clusterIPs.dropFirst(new.spec.ipFamilies.count).prefix { $0 != "None" }
        new.spec.ipFamilies += unnamed.map(family(of:)).prefix(while: families.contains)
        if new.spec.ipFamilies.isEmpty, unnamed.isEmpty { new.spec.ipFamilies = Array(families.prefix(1)) }
        if isOpen || families.count == 2, policy != "SingleStack", new.spec.ipFamilies.count == 1 {
            new.spec.ipFamilies.append(new.spec.ipFamilies[0] == "IPv4" ? "IPv6" : "IPv4")
        }
    }

    static func family(of address: String) -> String { address.contains(":") ? "IPv6" : "IPv4" }

    // MARK: Allocated values

    private static func keepAllocated(_ new: inout CoreV1.Service, _ old: CoreV1.Service) {
        if new.spec.type != "ExternalName", old.spec.type != "ExternalName" {
            if new.spec.clusterIP.isEmpty { new.spec.clusterIP = old.spec.clusterIP }
            if new.spec.clusterIPs.isEmpty { new.spec.clusterIPs = old.spec.clusterIPs }
        }
        if getsNodePorts(new), getsNodePorts(old) { keepNodePorts(&new, old) }
        if needsHealthPort(new), needsHealthPort(old), new.spec.healthCheckNodePort == 0 {
            new.spec.healthCheckNodePort = old.spec.healthCheckNodePort
        }
    }

    /// A port keeps its node port by its name, whatever else changes, unless another one has it now.
    private static func keepNodePorts(_ new: inout CoreV1.Service, _ old: CoreV1.Service) {
        let taken = Set(new.spec.ports.map(\.nodePort))
        let before = Dictionary(
            old.spec.ports.map { ($0.name, $0.nodePort) }, uniquingKeysWith: { $1 })
        new.spec.ports.updateEach {
            if $0.nodePort == 0, let port = before[$0.name], !taken.contains(port) { $0.nodePort = port }
        }
    }

    // MARK: Types

    /// What only the old type had goes with it, unless this update changed it too.
    private static func dropWhatTypeNeeded(_ new: inout CoreV1.Service, _ old: CoreV1.Service) {
        if old.spec.type != "ExternalName", new.spec.type == "ExternalName" {
            if new.spec.clusterIP == old.spec.clusterIP, new.spec.clusterIPs == old.spec.clusterIPs {
                (new.spec.clusterIP, new.spec.clusterIPs) = ("", [])
            }
            if new.spec.ipFamilies == old.spec.ipFamilies { new.spec.ipFamilies = [] }
            if new.spec.ipFamilyPolicy == old.spec.ipFamilyPolicy { new.spec.ipFamilyPolicy = nil }
        }
        if hasNodePorts(old), !hasNodePorts(new) {
            let known = Set(old.spec.ports.map(\.nodePort) + [0])
            if new.spec.ports.allSatisfy({ known.contains($0.nodePort) }) {
                new.spec.ports.updateEach { $0.nodePort = 0 }
            }
        }
        if needsHealthPort(old), !needsHealthPort(new),
            new.spec.healthCheckNodePort == old.spec.healthCheckNodePort
        {
            new.spec.healthCheckNodePort = 0
        }
        if isExternal(old), !isExternal(new),
            new.spec.externalTrafficPolicy == old.spec.externalTrafficPolicy
        {
            new.spec.externalTrafficPolicy = ""
        }
        guard new.spec.type != "LoadBalancer" else { return }
        new.status.loadBalancer = CoreV1.LoadBalancerStatus()
        guard old.spec.type == "LoadBalancer" else { return }
        if new.spec.allocateLoadBalancerNodePorts == old.spec.allocateLoadBalancerNodePorts {
            new.spec.allocateLoadBalancerNodePorts = nil
        }
        if new.spec.loadBalancerClass == old.spec.loadBalancerClass {
            new.spec.loadBalancerClass = nil
        }
    }

    private static func hasNodePorts(_ service: CoreV1.Service) -> Bool {
        service.spec.type == "NodePort" || service.spec.type == "LoadBalancer"
    }

    /// Whether the server allocates node ports; a load balancer may do without.
    private static func getsNodePorts(_ service: CoreV1.Service) -> Bool {
        service.spec.type == "NodePort"
            || service.spec.type == "LoadBalancer"
                && service.spec.allocateLoadBalancerNodePorts != false
    }

    static func needsHealthPort(_ service: CoreV1.Service) -> Bool {
        service.spec.type == "LoadBalancer" && service.spec.externalTrafficPolicy == "Local"
    }

    /// Whether traffic reaches the service from outside of the cluster.
    static func isExternal(_ service: CoreV1.Service) -> Bool {
        hasNodePorts(service)
            || service.spec.type == "ClusterIP" && !service.spec.externalIPs.isEmpty
    }
}
