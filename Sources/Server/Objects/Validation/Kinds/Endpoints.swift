internal import Kubernetes
internal import Wire

enum EndpointsRules {
    static let kinds = [
        KindRules(CoreV1.Endpoints.self) { endpoints in
            endpoints.traits = .createdByUpdate
            endpoints.defaults = [
                defaults(CoreV1.EndpointPort.self, ["protocol": "TCP"])
            ]
            endpoints.checks = [
                checks(CoreV1.Endpoints.self, .each("subsets")),
                checks(
                    CoreV1.EndpointSubset.self, .rule(endpointSubset), .each("addresses"),
                    .each("notReadyAddresses"), .rule(endpointPorts)),
                checks(CoreV1.EndpointAddress.self, .rule(endpointAddress)),
            ]
            endpoints.warnings = { new, _ in NetworkWarnings.endpoints(new) }
        }
    ]

    @Sendable private static func endpointSubset(
        _ subset: CoreV1.EndpointSubset, _ errors: inout ErrorCollector
    ) {
        if subset.addresses.isEmpty, subset.notReadyAddresses.isEmpty {
            errors.required(nil, "must specify `addresses` or `notReadyAddresses`")
        }
    }

    @Sendable private static func endpointAddress(
        _ address: CoreV1.EndpointAddress, _ errors: inout ErrorCollector
    ) {
        errors.address("ip", address.ip)
        if !address.hostname.isEmpty {
            errors.invalid("hostname", address.hostname, Syntax.dnsLabel(address.hostname))
        }
        if let name = address.nodeName {
            errors.invalid("nodeName", name, Syntax.dnsSubdomain(name))
        }
        errors.ordinaryAddress("ip", address.ip)
    }

    @Sendable private static func endpointPorts(
        _ subset: CoreV1.EndpointSubset, _ errors: inout ErrorCollector
    ) {
        let ports = subset.ports
        errors.each("ports", of: ports) { errors, port in
            if !port.name.isEmpty {
                errors.invalid("name", port.name, Syntax.dnsLabel(port.name))
            } else if ports.count > 1 {
                errors.required("name")
            }
            errors.within(1...65535, "port", port.port)
            errors.oneOf(ContainerChecks.protocols, "protocol", port.protocol)
            if let name = port.appProtocol {
                errors.invalid("appProtocol", name, Syntax.qualifiedName(name))
            }
        }
    }
}
