import APIErrors
internal import Kubernetes
internal import Wire

/// Checks of services, in the order of Kubernetes.
enum ServiceChecks {
    static let tables: [TypeChecks] = [
        checks(CoreV1.Service.self, .rule(annotations), .each("spec"), .rule(sourceRanges), .rule(traffic)),
        checks(
            CoreV1.ServiceSpec.self,
            .rule(typed), .rule(ports), .labels("selector"),
            .oneOf("sessionAffinity", "ClientIP", "None", isRequired: true), .rule(affinity),
            .rule(ServiceAddressChecks.check),
            .rule { (spec: CoreV1.ServiceSpec, errors) in
                errors.each("externalIPs", of: spec.externalIPs) { errors, address in
                    let mark = errors.all.count
                    errors.address(nil, address)
                    if errors.isClean(since: mark) { errors.ordinaryAddress(nil, address) }
                }
            },
            .oneOf(
                "type", "ClusterIP", "ExternalName", "LoadBalancer", "NodePort",
                isRequired: true),
            .rule(nodePorts), .rule(repeatedPorts)),
    ]

    @Sendable private static func annotations(_ service: CoreV1.Service, _ errors: inout ErrorCollector) {
        guard case .map(let annotations)? = service.metadata.tree["annotations"] else { return }
        let (mode, hints) = ("service.kubernetes.io/topology-mode", "service.kubernetes.io/topology-aware-hints")
        guard case .string(let now)? = annotations[mode], case .string(let before)? = annotations[hints],
            now != before
        else { return }
        errors.invalid(
            "metadata.annotations[\(mode)]", now,
            "must match annotations[\(hints)] when both are specified")
    }

    @Sendable private static func typed(_ spec: CoreV1.ServiceSpec, _ errors: inout ErrorCollector) {
        let isHeadless = spec.clusterIPs == ["None"]
        if spec.ports.isEmpty, !isHeadless, spec.type != "ExternalName" {
            errors.required("ports")
        }
        switch spec.type {
        case "LoadBalancer", "NodePort":
            if isHeadless {
                errors.invalid(
                    "clusterIPs[0]", "None",
                    "may not be set to 'None' for \(spec.type) services")
            }
        case "ExternalName":
            let detail = "may not be set for ExternalName services"
            if !spec.clusterIPs.isEmpty { errors.forbidden("clusterIPs", detail) }
            if !spec.ipFamilies.isEmpty { errors.forbidden("ipFamilies", detail) }
            if spec.ipFamilyPolicy != nil { errors.forbidden("ipFamilyPolicy", detail) }
            let name =
                spec.externalName.hasSuffix(".")
                ? String(spec.externalName.dropLast()) : spec.externalName
            if name.isEmpty {
                errors.required("externalName")
            } else {
                errors.invalid("externalName", name, Syntax.dnsSubdomain(name))
            }
        default: break
        }
    }

    // MARK: Ports

    @Sendable private static func ports(_ spec: CoreV1.ServiceSpec, _ errors: inout ErrorCollector) {
        var names: Set<String> = []
        let ports = spec.ports
        errors.each("ports", of: ports) { errors, port in
            if !port.name.isEmpty {
                errors.invalid("name", port.name, Syntax.dnsLabel(port.name))
                if !names.insert(port.name).inserted { errors.duplicate("name", port.name) }
            } else if ports.count > 1 {
                errors.required("name")
            }
            errors.within(1...65535, "port", port.port)
            errors.oneOf(ContainerChecks.protocols, "protocol", port.protocol)
            errors.port("targetPort", port.targetPort)
            if let name = port.appProtocol {
                errors.invalid("appProtocol", name, Syntax.qualifiedName(name))
            }
        }
    }

    @Sendable private static func nodePorts(_ spec: CoreV1.ServiceSpec, _ errors: inout ErrorCollector) {
        guard spec.type == "ClusterIP" else { return }
        errors.each("ports", of: spec.ports) { errors, port in
            if port.nodePort != 0 {
                errors.forbidden("nodePort", "may not be used when `type` is 'ClusterIP'")
            }
        }
    }

    @Sendable private static func repeatedPorts(
        _ spec: CoreV1.ServiceSpec, _ errors: inout ErrorCollector
    ) {
        guard spec.ports.count > 1 else { return }
        var nodePorts: Set<String> = []
        errors.each("ports", of: spec.ports) { errors, port in
            guard port.nodePort != 0 else { return }
            if !nodePorts.insert("\(port.protocol) \(port.nodePort)").inserted {
                errors.duplicate("nodePort", port.nodePort)
            }
        }
        var seen: Set<String> = []
        errors.each("ports", of: spec.ports) { errors, port in
            // Kubernetes shows the fields of its own type, and only these two filled in.
            let name = Value.string(port.protocol).jsonText
            let key =
                #"{"Name":"","Protocol":\#(name),"AppProtocol":null,"Port":\#(port.port),"#
                + #""TargetPort":0,"NodePort":0}"#
            if !seen.insert(key).inserted { errors.duplicate(nil, Verbatim(rendered: key)) }
        }
    }

    // MARK: Traffic

    @Sendable private static func affinity(_ spec: CoreV1.ServiceSpec, _ errors: inout ErrorCollector) {
        switch spec.sessionAffinity {
        case "ClientIP":
            let path = "sessionAffinityConfig.clientIP.timeoutSeconds"
            guard let seconds = spec.sessionAffinityConfig?.clientIP?.timeoutSeconds else {
                return errors.required(path, "when session affinity type is ClientIP")
            }
            if !(1...86400).contains(seconds) {
                errors.invalid(path, seconds, "must be greater than 0 and less than 86400")
            }
        case "None":
            if spec.sessionAffinityConfig != nil {
                errors.forbidden(
                    "sessionAffinityConfig",
                    "must not be set when session affinity is None")
            }
        default: break
        }
    }

    private static let rangesAnnotation = "service.beta.kubernetes.io/load-balancer-source-ranges"

    /// From where a load balancer accepts traffic: a field, or the annotation that it replaced.
    @Sendable private static func sourceRanges(_ service: CoreV1.Service, _ errors: inout ErrorCollector) {
        let detail = "may only be used when `type` is 'LoadBalancer'"
        let isLoadBalancer = service.spec.type == "LoadBalancer"
        let ranges = service.spec.loadBalancerSourceRanges
        if !ranges.isEmpty {
            let path = "spec.LoadBalancerSourceRanges"
            if !isLoadBalancer { errors.forbidden(path, detail) }
            errors.each(path, of: ranges) { $0.addressBlock(nil, $1.withoutOuterSpace) }
        } else if case .map(let annotations)? = service.metadata.tree["annotations"],
            case .string(let text)? = annotations[rangesAnnotation]
        {
            let path = "metadata.annotations[\(rangesAnnotation)]"
            if !isLoadBalancer { errors.forbidden(path, detail) }
            if text.withoutOuterSpace.isEmpty { return }
            for range in text.split(separator: ",", omittingEmptySubsequences: false) {
                errors.addressBlock(path, String(range).withoutOuterSpace)
            }
        }
    }

    @Sendable private static func traffic(_ service: CoreV1.Service, _ errors: inout ErrorCollector) {
        errors.at("spec") { errors in
            loadBalancer(service.spec, &errors)
            policies(service, &errors)
        }
    }

    /// What only a load balancer has.
    private static func loadBalancer(_ spec: CoreV1.ServiceSpec, _ errors: inout ErrorCollector) {
        guard spec.type != "LoadBalancer" else {
            if let name = spec.loadBalancerClass {
                errors.invalid("loadBalancerClass", name, Syntax.qualifiedName(name))
            }
            return
        }
        let detail = "may only be used when `type` is 'LoadBalancer'"
        if spec.allocateLoadBalancerNodePorts != nil {
            errors.forbidden("allocateLoadBalancerNodePorts", detail)
        }
        if spec.loadBalancerClass != nil { errors.forbidden("loadBalancerClass", detail) }
    }

    private static func policies(_ service: CoreV1.Service, _ errors: inout ErrorCollector) {
        let spec = service.spec
        let policies = ["Cluster", "Local"]
        if ServicePreparation.isExternal(service) {
            if spec.externalTrafficPolicy.isEmpty {
                errors.required("externalTrafficPolicy")
            } else {
                errors.oneOf(policies, "externalTrafficPolicy", spec.externalTrafficPolicy)
            }
        } else if !spec.externalTrafficPolicy.isEmpty {
            errors.invalid(
                "externalTrafficPolicy", spec.externalTrafficPolicy,
                "may only be set for externally-accessible services")
        }
        if spec.healthCheckNodePort != 0 {
            if ServicePreparation.needsHealthPort(service) {
                errors.within(1...65535, "healthCheckNodePort", spec.healthCheckNodePort)
            } else {
                errors.invalid(
                    "healthCheckNodePort", spec.healthCheckNodePort,
                    "may only be set when "
                        + "`type` is 'LoadBalancer' and `externalTrafficPolicy` is 'Local'")
            }
        }
        if let policy = spec.internalTrafficPolicy {
            errors.oneOf(policies, "internalTrafficPolicy", policy)
        }
        if let distribution = spec.trafficDistribution {
            errors.oneOf(["PreferClose", "PreferSameZone", "PreferSameNode"], "trafficDistribution", distribution)
            if distribution == "PreferSameZone" || distribution == "PreferSameNode" {
                errors.without(.preferSameTraffic) {
                    $0.notSupported("trafficDistribution", distribution, ["PreferClose"])
                }
            }
        }
    }

    // MARK: Creation

    /// Checks whether the name of a Service may begin with a digit.
    static func leadingDigit(_ field: String, _ name: String, _ errors: inout ErrorCollector) {
        guard let first = name.utf8.first, 0x30...0x39 ~= first else { return }
        errors.without(.relaxedServiceNames) { $0.invalid(field, name, Syntax.dns1035Label(name)) }
    }

    /// Checks the name, and what an allocator would refuse.
    static func create(_ service: CoreV1.Service, _ errors: inout ErrorCollector) {
        leadingDigit("metadata.name", service.metadata.name, &errors)
        guard errors.isClean(since: 0) else { return }
        let range = errors.context.nodePorts
        errors.at("spec") { errors in
            ServiceAddressChecks.checkFamilies(service.spec, &errors)
            guard errors.isClean(since: 0) else { return }
            errors.each("ports", of: service.spec.ports) { errors, port in
                if port.nodePort != 0, !range.contains(port.nodePort) {
                    errors.invalid(
                        "nodePort", port.nodePort,
                        "provided port is not in the valid "
                            + "range. The range of valid ports is "
                            + "\(range.lowerBound)-\(range.upperBound)")
                }
            }
        }
    }
}

extension String {
    fileprivate var withoutOuterSpace: String {
        var rest = self[...]
        while rest.first?.isWhitespace == true { rest.removeFirst() }
        while rest.last?.isWhitespace == true { rest.removeLast() }
        return String(rest)
    }
}
