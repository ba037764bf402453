internal import Kubernetes
internal import Wire

enum ServiceRules {
    static let kinds = [
        KindRules(CoreV1.Service.self) { service in
            service.traits = [.createdByUpdate, .deletionReturnsObject]
            service.names = Syntax.dnsLabel
            service.defaults = [
                defaults(CoreV1.Service.self, then: fillAddressModes),
                defaults(
                    CoreV1.ServiceSpec.self, ["sessionAffinity": "None", "type": "ClusterIP"],
                    then: fillSpec),
                defaults(CoreV1.ServicePort.self, ["protocol": "TCP"]) { port in
                    switch port.targetPort {
                    case nil, .int(0)?, .string("")?: port.targetPort = .int(port.port)
                    default: break
                    }
                },
            ]
            service.checks = ServiceChecks.tables
            service.checksWholeUpdate = false
            service.prepareForCreate = { service, context in
                ServicePreparation.create(&service, context.serviceFamilies)
            }
            service.prepareForUpdate = { new, old, subresource, context in
                if subresource == nil { ServicePreparation.update(&new, old, context.serviceFamilies) }
            }
            service.checkCreate = ServiceChecks.create
            service.checkUpdate = checkUpdate
            service.checkStatus = checkStatus
            service.warnings = { new, _ in NetworkWarnings.service(new) }
            service.statusWarnings = NetworkWarnings.serviceStatus
        }
    ]

    @Sendable private static func fillSpec(_ spec: inout CoreV1.ServiceSpec) {
        if spec.sessionAffinity == "ClientIP" {
            if spec.sessionAffinityConfig?.clientIP?.timeoutSeconds == nil {
                spec.sessionAffinityConfig = CoreV1.SessionAffinityConfig {
                    $0.clientIP = CoreV1.ClientIPConfig { $0.timeoutSeconds = 10800 }
                }
            }
        } else if spec.sessionAffinity == "None" {
            spec.sessionAffinityConfig = nil
        }
        let isExternal = ["NodePort", "LoadBalancer"].contains(spec.type)
        if spec.externalTrafficPolicy.isEmpty,
            isExternal || (spec.type == "ClusterIP" && !spec.externalIPs.isEmpty)
        {
            spec.externalTrafficPolicy = "Cluster"
        }
        if spec.internalTrafficPolicy == nil, isExternal || spec.type == "ClusterIP" {
            spec.internalTrafficPolicy = "Cluster"
        }
        if spec.type == "LoadBalancer", spec.allocateLoadBalancerNodePorts == nil {
            spec.allocateLoadBalancerNodePorts = true
        }
    }

    /// An address of a load balancer is one that traffic is sent to as it is.
    @Sendable private static func fillAddressModes(_ service: inout CoreV1.Service) {
        guard service.spec.type == "LoadBalancer" else { return }
        service.status.loadBalancer.ingress.updateEach { if !$0.ip.isEmpty, $0.ipMode == nil { $0.ipMode = "VIP" } }
    }

    // MARK: Updates

    @Sendable private static func checkUpdate(
        _ new: CoreV1.Service, _ old: CoreV1.Service, _ subresource: String?,
        _ errors: inout ErrorCollector
    ) {
        ServiceAddressChecks.checkUpdate(new.spec, old.spec, &errors)
        if new.spec.type == "LoadBalancer", old.spec.type == "LoadBalancer",
            new.spec.loadBalancerClass != old.spec.loadBalancerClass
        {
            errors.invalid(
                "spec.loadBalancerClass", JSONValue(new.spec.loadBalancerClass),
                "may not change once set")
        }
        if ServicePreparation.needsHealthPort(old), ServicePreparation.needsHealthPort(new),
            new.spec.healthCheckNodePort != old.spec.healthCheckNodePort
        {
            errors.forbidden("spec.healthCheckNodePort", "field is immutable")
        }
        ObjectRules.check(new.tree, &errors)
        let isSame =
            new.spec.type == old.spec.type && new.spec.ipFamilyPolicy == old.spec.ipFamilyPolicy
            && new.spec.ipFamilies == old.spec.ipFamilies && new.spec.clusterIPs == old.spec.clusterIPs
            && new.spec.selector.isEmpty == old.spec.selector.isEmpty
        if errors.isClean(since: 0), !isSame {
            errors.at("spec") { ServiceAddressChecks.checkFamilies(new.spec, &$0) }
        }
    }

    /// The addresses of a load balancer. Those that were there before are not looked at again.
    @Sendable private static func checkStatus(
        _ new: CoreV1.Service, _ old: CoreV1.Service, _ errors: inout ErrorCollector
    ) {
        let entries = new.status.loadBalancer.ingress
        if new.spec.type != "LoadBalancer", !entries.isEmpty {
            return errors.forbidden(
                "status.loadBalancer.ingress",
                "may only be used when `spec.type` is 'LoadBalancer'")
        }
        let known = Set(old.status.loadBalancer.ingress.map(\.ip))
        errors.each("status.loadBalancer.ingress", of: entries) { errors, entry in
            errors.entryPoint(address: entry.ip, hostname: entry.hostname, known: known)
            switch (entry.ip.isEmpty, entry.ipMode) {
            case (false, nil): errors.required("ipMode", "must be specified when `ip` is set")
            case (true, .some): errors.forbidden("ipMode", "may not be specified when `ip` is not set")
            case (false, let mode?): errors.oneOf(["Proxy", "VIP"], "ipMode", mode)
            case (true, nil): break
            }
        }
    }
}

extension ErrorCollector {
    /// Where traffic from outside comes in: an address, a name, or both.
    mutating func entryPoint(address: String, hostname: String, known: Set<String>) {
        if !address.isEmpty, !known.contains(address) { self.address("ip", address) }
        if hostname.isEmpty { return }
        invalid("hostname", hostname, Syntax.dnsSubdomain(hostname))
        if hostname.resemblesIPAddress {
            invalid("hostname", hostname, "must be a DNS name, not an IP address")
        }
    }
}
