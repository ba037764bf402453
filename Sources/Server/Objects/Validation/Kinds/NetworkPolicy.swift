internal import Kubernetes
internal import Wire

enum NetworkPolicyRules {
    static let kinds = [
        KindRules(NetworkingV1.NetworkPolicy.self) { policy in
            policy.generation = .changes()
            policy.defaults = [
                defaults(NetworkingV1.NetworkPolicyPort.self, ["protocol": "TCP"]),
                defaults(NetworkingV1.NetworkPolicySpec.self) { spec in
                    guard spec.policyTypes.isEmpty else { return }
                    spec.policyTypes = spec.egress.isEmpty ? ["Ingress"] : ["Ingress", "Egress"]
                },
            ]
            policy.checks = [
                checks(NetworkingV1.NetworkPolicy.self, .each("spec")),
                checks(
                    NetworkingV1.NetworkPolicySpec.self, .each("podSelector", "ingress", "egress"),
                    .rule(policyTypes)),
                checks(NetworkingV1.NetworkPolicyIngressRule.self, .each("ports", "from")),
                checks(NetworkingV1.NetworkPolicyEgressRule.self, .each("ports", "to")),
                checks(
                    NetworkingV1.NetworkPolicyPort.self, .oneOf("protocol", "TCP", "UDP", "SCTP"),
                    .rule(policyPort)),
                checks(
                    NetworkingV1.NetworkPolicyPeer.self,
                    .each("podSelector", "namespaceSelector", "ipBlock"), .rule(peer)),
                checks(NetworkingV1.IPBlock.self, .rule(block)),
            ]
            policy.warnings = { new, _ in NetworkWarnings.networkPolicy(new) }
        }
    ]

    @Sendable private static func policyTypes(
        _ spec: NetworkingV1.NetworkPolicySpec, _ errors: inout ErrorCollector
    ) {
        if spec.policyTypes.count > 2 {
            return errors.invalid(
                "policyTypes", JSONValue(spec.policyTypes.value),
                "may not specify more than two policyTypes")
        }
        errors.each("policyTypes", of: spec.policyTypes) { errors, type in
            if !["Ingress", "Egress"].contains(type) {
                errors.notSupported(nil, type, ["Ingress", "Egress"])
            }
        }
    }

    @Sendable private static func policyPort(
        _ port: NetworkingV1.NetworkPolicyPort, _ errors: inout ErrorCollector
    ) {
        switch (port.port, port.endPort) {
        case (.int(let number)?, let end):
            errors.within(1...65535, "port", number)
            guard let end else { return }
            if end < number {
                errors.invalid("endPort", number, "must be greater than or equal to `port`")
            }
            errors.within(1...65535, "endPort", end)
        case (.string(let name)?, let end):
            if let end {
                errors.invalid(
                    "endPort", end,
                    "may not be specified when `port` is non-numeric")
            }
            errors.invalid("port", name, Syntax.portName(name))
        case (nil, let end?):
            errors.invalid("endPort", end, "may not be specified when `port` is not specified")
        case (nil, nil): break
        }
    }

    @Sendable private static func peer(
        _ peer: NetworkingV1.NetworkPolicyPeer, _ errors: inout ErrorCollector
    ) {
        let hasSelector = peer.podSelector != nil || peer.namespaceSelector != nil
        switch (peer.ipBlock != nil, hasSelector) {
        case (false, false): errors.required(nil, "must specify a peer")
        case (true, true): errors.forbidden(nil, "may not specify both ipBlock and another peer")
        default: break
        }
    }

    @Sendable private static func block(_ block: NetworkingV1.IPBlock, _ errors: inout ErrorCollector) {
        if block.cidr.isEmpty { errors.required("cidr") }
        errors.addressBlock("cidr", block.cidr)
        let whole = AddressRange(block.cidr, isLenient: true)
        errors.each("except", of: block.except) { errors, text in
            errors.addressBlock(nil, text)
            guard let whole, let part = AddressRange(text, isLenient: true) else { return }
            if part.prefixLength <= whole.prefixLength || !whole.contains(part.address) {
                errors.invalid(nil, text, "must be a strict subset of `cidr`")
            }
        }
    }
}
