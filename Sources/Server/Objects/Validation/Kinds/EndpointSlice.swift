import APIErrors
internal import Kubernetes
internal import Wire

enum EndpointSliceRules {
    static let kinds = [
        KindRules(DiscoveryV1.EndpointSlice.self) { slice in
            slice.generation = generation
            slice.defaults = [
                defaults(DiscoveryV1.EndpointPort.self, ["name": "", "protocol": "TCP"])
            ]
            slice.checks = [
                checks(
                    DiscoveryV1.EndpointSlice.self,
                    .oneOf("addressType", "FQDN", "IPv4", "IPv6", isRequired: true), .rule(ports),
                    .rule(endpoints))
            ]
            slice.immutableFields = ["addressType"]
            slice.prepareForCreate = { slice, _ in dropTopology(&slice, old: []) }
            slice.prepareForUpdate = { new, old, _, _ in
                // The generation counts the endpoints as they were sent, even if only their topology is new.
                guard !new.tree.hasSame("endpoints", as: old.tree) else { return }
                dropTopology(&new, old: old.endpoints)
                if !generation.grows(from: old.tree, to: new.tree) { new.metadata.raiseGeneration() }
            }
            slice.warnings = NetworkWarnings.endpointSlice
        }
    ]

    private static let generation: Generation = .changes(.labels)

    /// Only v1beta1 could write the topology. A node that it named moves to `nodeName` when the endpoints change.
    private static func dropTopology(_ slice: inout DiscoveryV1.EndpointSlice, old: [DiscoveryV1.Endpoint]) {
        let (endpoints, hostname) = (slice.endpoints, "kubernetes.io/hostname")
        guard endpoints.contains(where: { $0.tree["deprecatedTopology"] != nil }), endpoints != old else { return }
        let nodes = Set(old.compactMap { $0.deprecatedTopology[hostname] })
        slice.endpoints = endpoints.map { endpoint in
            var endpoint = endpoint
            if endpoint.nodeName == nil, let node = endpoint.deprecatedTopology[hostname], nodes.contains(node),
                Syntax.dnsSubdomain(node).isEmpty
            {
                endpoint.nodeName = node
            }
            endpoint.deprecatedTopology = [:]
            return endpoint
        }
    }

    private static let (endpointsMax, addressesMax, portsMax, labelsMax, hintsMax) = (1000, 100, 20_000, 16, 8)

    @Sendable private static func endpoints(
        _ slice: DiscoveryV1.EndpointSlice, _ errors: inout ErrorCollector
    ) {
        let (endpoints, type) = (slice.endpoints, slice.addressType)
        if endpoints.count > endpointsMax {
            return errors.tooMany("endpoints", count: endpoints.count, countMax: endpointsMax)
        }
        errors.each("endpoints", of: endpoints) { errors, endpoint in
            let addresses = endpoint.addresses
            if addresses.isEmpty {
                errors.required("addresses", "must contain at least 1 address")
            } else if addresses.count > addressesMax {
                errors.tooMany("addresses", count: addresses.count, countMax: addressesMax)
            }
            for (index, address) in addresses.enumerated() { self.address(address, index, type, &errors) }
            if let name = endpoint.nodeName {
                errors.invalid("nodeName", name, Syntax.dnsSubdomain(name))
            }
            let topology = endpoint.deprecatedTopology
            if topology.count > labelsMax {
                errors.tooMany("deprecatedTopology", count: topology.count, countMax: labelsMax)
            }
            errors.labels("deprecatedTopology", topology)
            if let name = endpoint.hostname {
                errors.invalid("hostname", name, Syntax.dnsLabel(name))
            }
            if let hints = endpoint.hints {
                self.hints("hints.forZones", hints.forZones.map(\.name), Syntax.labelValue, &errors)
                self.hints("hints.forNodes", hints.forNodes.map(\.name), Syntax.dnsSubdomain, &errors)
            }
        }
    }

    private static func address(
        _ text: String, _ index: Int, _ type: String, _ errors: inout ErrorCollector
    ) {
        let path = "addresses[\(index)]"
        guard type == "IPv4" || type == "IPv6" else {
            if type == "FQDN" { domain(path, text, &errors) }
            return
        }
        let mark = errors.all.count
        errors.address(path, text)
        guard errors.isClean(since: mark), let address = IPAddress(text, allowsMapped: true) else { return }
        if type == "IPv6", address.description != text {
            return errors.invalid(path, text, "must be in canonical form (\(address.description.goQuoted))")
        }
        if text.contains(":") != (type == "IPv6") {
            errors.invalid("addresses", text, "must be an \(type) address")
        }
        errors.ordinaryAddress(path, text)
    }

    private static func domain(_ path: String, _ text: String, _ errors: inout ErrorCollector) {
        if text.isEmpty { return errors.required(path) }
        let name = text.hasSuffix(".") ? String(text.dropLast()) : text
        let problems = Syntax.dnsSubdomain(name)
        if !problems.isEmpty {
            errors.invalid(path, name, problems.joined(separator: ","))
        } else if !name.contains(".") {
            errors.invalid(path, name, "should be a domain with at least two segments separated by dots")
        }
    }

    /// For whom an endpoint is the right one.
    private static func hints(
        _ field: String, _ names: [String], _ syntax: Syntax.Check, _ errors: inout ErrorCollector
    ) {
        if names.count > hintsMax { errors.tooMany(field, count: names.count, countMax: hintsMax) }
        var seen: Set<String> = []
        errors.each(field, of: names) { errors, name in
            if !seen.insert(name).inserted { errors.duplicate("name", name) }
            errors.invalid("name", name, syntax(name))
        }
    }

    @Sendable private static func ports(
        _ slice: DiscoveryV1.EndpointSlice, _ errors: inout ErrorCollector
    ) {
        let ports = slice.ports
        if ports.count > portsMax { return errors.tooMany("ports", count: ports.count, countMax: portsMax) }
        var names: Set<String> = []
        errors.each("ports", of: ports) { errors, port in
            let name = port.name ?? ""
            if !name.isEmpty { errors.invalid("name", name, Syntax.dnsLabel(name)) }
            if !names.insert(name).inserted { errors.duplicate("name", name) }
            if let name = port.protocol {
                errors.oneOf(ContainerChecks.protocols, "protocol", name)
            } else {
                errors.required("protocol")
            }
            if let name = port.appProtocol {
                errors.invalid("appProtocol", name, Syntax.qualifiedName(name))
            }
        }
    }
}
