import APIErrors
internal import Kubernetes

/// Warnings about services and other objects that hold addresses.
enum NetworkWarnings {
    static func service(_ service: CoreV1.Service) -> [Diagnostic] {
        let spec = service.spec
        let isHeadless = spec.type == "ClusterIP" && spec.clusterIP == "None"
        var warnings: [Diagnostic] = []
        if service.metadata.annotations["service.kubernetes.io/topology-aware-hints"] != nil {
            warnings.append(
                Diagnostic(
                    .deprecated, field: "metadata.annotations[service.kubernetes.io/topology-aware-hints]",
                    text: "annotation service.kubernetes.io/topology-aware-hints is deprecated, "
                        + "please use service.kubernetes.io/topology-mode instead"))
        }
        if !spec.clusterIP.isEmpty, spec.clusterIP != "None" {
            warnings += addresses(spec.clusterIPs, at: "spec.clusterIPs")
        }
        if isHeadless {
            let ignored = [
                ("loadBalancerIP", !spec.loadBalancerIP.isEmpty),
                ("externalIPs", !spec.externalIPs.isEmpty),
                ("SessionAffinity", spec.sessionAffinity != "None"),
            ]
            for (field, isThere) in ignored where isThere {
                warnings.append(
                    Diagnostic(.ignored, field: "spec.\(field)", text: "spec.\(field) is ignored for headless services")
                )
            }
        }
        warnings += addresses(spec.externalIPs, at: "spec.externalIPs")
        if !spec.externalIPs.isEmpty, !isHeadless, spec.type != "ExternalName" {
            warnings.append(
                Diagnostic(
                    .deprecated, field: "spec.externalIPs",
                    text: "spec.externalIPs is deprecated and may no longer be implemented in "
                        + "some clusters"))
        }
        warnings += AddressWarnings.of(spec.loadBalancerIP, at: "spec.loadBalancerIP")
        warnings += blocks(spec.loadBalancerSourceRanges, at: "spec.loadBalancerSourceRanges")
        if spec.type == "ExternalName", !spec.externalIPs.isEmpty {
            warnings.append(
                Diagnostic(
                    .ignored, field: "spec.externalIPs",
                    text: "spec.externalIPs is ignored when spec.type is \"ExternalName\""))
        }
        if spec.type != "ExternalName", !spec.externalName.isEmpty {
            warnings.append(
                Diagnostic(
                    .ignored, field: "spec.externalName",
                    text: "spec.externalName is ignored when spec.type is not \"ExternalName\""))
        }
        if spec.trafficDistribution == "PreferClose" {
            warnings.append(
                Diagnostic(
                    .deprecated, at: "spec.trafficDistribution", "\"PreferClose\" is deprecated; use \"PreferSameZone\""
                ))
        }
        return warnings
    }

    static func ingress(_ new: NetworkingV1.Ingress, old: NetworkingV1.Ingress?) -> [Diagnostic] {
        let annotation = "kubernetes.io/ingress.class"
        guard old == nil, new.metadata.annotations[annotation] != nil,
            new.spec.ingressClassName == nil
        else { return [] }
        return [
            Diagnostic(
                .deprecated, field: "metadata.annotations[\(annotation)]",
                text: "annotation \"\(annotation)\" is deprecated, please use 'spec.ingressClassName' "
                    + "instead")
        ]
    }

    static func networkPolicy(_ policy: NetworkingV1.NetworkPolicy) -> [Diagnostic] {
        var warnings: [Diagnostic] = []
        for (index, rule) in policy.spec.ingress.enumerated() {
            warnings += peers(rule.from, at: "spec.ingress[\(index)].from")
        }
        for (index, rule) in policy.spec.egress.enumerated() {
            warnings += peers(rule.to, at: "spec.egress[\(index)].to")
        }
        return warnings
    }

    private static func peers(_ peers: [NetworkingV1.NetworkPolicyPeer], at path: String)
        -> [Diagnostic]
    {
        peers.enumerated().flatMap { index, peer -> [Diagnostic] in
            guard let block = peer.ipBlock else { return [] }
            return AddressWarnings.ofBlock(block.cidr, at: "\(path)[\(index)].ipBlock.cidr")
                + blocks(block.except, at: "\(path)[\(index)].ipBlock.except")
        }
    }

    // MARK: Endpoints. Those of controllers are skipped: their addresses are in canonical form.

    static func endpoints(_ endpoints: CoreV1.Endpoints) -> [Diagnostic] {
        let manager = endpoints.metadata.labels["endpoints.kubernetes.io/managed-by"]
        guard manager != "endpoint-controller" else { return [] }
        return endpoints.subsets.enumerated().flatMap { index, subset in
            fields(subset.addresses.map(\.ip), "ip", at: "subsets[\(index)].addresses")
                + fields(
                    subset.notReadyAddresses.map(\.ip), "ip",
                    at: "subsets[\(index)].notReadyAddresses")
        }
    }

    static func endpointSlice(
        _ new: DiscoveryV1.EndpointSlice, old: DiscoveryV1.EndpointSlice?
    ) -> [Diagnostic] {
        var warnings: [Diagnostic] = []
        if old == nil, new.addressType == "FQDN" {
            warnings.append(
                Diagnostic(.deprecated, at: "spec.addressType", "FQDN endpoints are deprecated", path: "addressType"))
        }
        let manager = new.metadata.labels["endpointslice.kubernetes.io/managed-by"] ?? ""
        let controllers = [
            "endpointslice-controller.k8s.io", "endpointslicemirroring-controller.k8s.io",
        ]
        guard !controllers.contains(manager) else { return warnings }
        for (index, endpoint) in new.endpoints.enumerated() {
            warnings += addresses(endpoint.addresses, at: "endpoints[\(index)].addresses")
        }
        return warnings
    }

    // MARK: Status

    static func podStatus(_ pod: CoreV1.Pod) -> [Diagnostic] {
        fields(pod.status.podIPs.map(\.ip), "ip", at: "status.podIPs")
            + fields(pod.status.hostIPs.map(\.ip), "ip", at: "status.hostIPs")
    }

    static func serviceStatus(_ service: CoreV1.Service) -> [Diagnostic] {
        addresses(
            service.status.loadBalancer.ingress.map(\.ip), at: "status.loadBalancer.ingress")
    }

    static func ingressStatus(_ ingress: NetworkingV1.Ingress) -> [Diagnostic] {
        addresses(
            ingress.status.loadBalancer.ingress.map(\.ip), at: "status.loadBalancer.ingress")
    }

    // MARK: Lists of addresses

    static func blocks(_ list: [String], at path: String) -> [Diagnostic] {
        list.enumerated().flatMap { AddressWarnings.ofBlock($1, at: "\(path)[\($0)]") }
    }

    private static func addresses(_ list: [String], at path: String) -> [Diagnostic] {
        list.enumerated().flatMap { AddressWarnings.of($1, at: "\(path)[\($0)]") }
    }

    private static func fields(_ list: [String], _ field: String, at path: String) -> [Diagnostic] {
        list.enumerated().flatMap { AddressWarnings.of($1, at: "\(path)[\($0)].\(field)") }
    }
}
