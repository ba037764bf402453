import APIErrors
internal import Kubernetes
internal import Wire

/// Addresses and ranges of addresses that are objects.
enum AddressRules {
    static let kinds = [
        KindRules(NetworkingV1.IPAddress.self) { address in
            address.names = addressProblems
            address.checks = [
                checks(NetworkingV1.IPAddress.self, .each("spec")),
                checks(NetworkingV1.IPAddressSpec.self, .required("parentRef"), .each("parentRef")),
                checks(
                    NetworkingV1.ParentReference.self, .form("group", Syntax.dnsSubdomain),
                    .form("resource", Syntax.pathSegment, isRequired: true),
                    .form("name", Syntax.pathSegment, isRequired: true),
                    .form("namespace", Syntax.pathSegment)),
            ]
            address.immutableFields = ["spec.parentRef"]
        },
        KindRules(NetworkingV1.ServiceCIDR.self) { range in
            range.checks = [checks(NetworkingV1.ServiceCIDR.self, .rule(ranges))]
            range.checksWholeUpdate = false
            range.metadataKeptByStatus = MetaV1.ObjectMeta.writtenFields
            range.checkUpdate = checkUpdate
        },
    ]

    /// The name is the address, in its canonical form.
    @Sendable private static func addressProblems(_ name: String) -> [String] {
        guard let address = IPAddress(name, allowsMapped: true) else {
            return ["must be a valid IP address, (e.g. 10.9.8.7 or 2001:db8::ffff)"]
        }
        if address.mappedIPv4 != nil { return ["must not be an IPv4-mapped IPv6 address"] }
        return address.description == name ? [] : ["must be in canonical form (\(address.description.goQuoted))"]
    }

    @Sendable private static func ranges(_ range: NetworkingV1.ServiceCIDR, _ errors: inout ErrorCollector) {
        let blocks = range.spec.cidrs
        if blocks.isEmpty { return errors.required("spec.cidrs", "at least one CIDR required") }
        if blocks.count > 2 {
            return errors.invalid("spec.cidrs", InternalValue(range.spec), "may only hold up to 2 values")
        }
        errors.each("spec.cidrs", of: blocks) { $0.addressBlock(nil, $1, isGated: false) }
        if blocks.count == 2, blocks[0].contains(":") == blocks[1].contains(":") {
            errors.invalid(
                "spec.cidrs", JSONValue(blocks.value),
                "may specify no more than one IP for each "
                    + "IP family, i.e 192.168.0.0/24 and 2001:db8::/64")
        }
    }

    /// A range may only get one of the other family beside it.
    @Sendable private static func checkUpdate(
        _ new: NetworkingV1.ServiceCIDR, _ old: NetworkingV1.ServiceCIDR, _ subresource: String?,
        _ errors: inout ErrorCollector
    ) {
        let (now, before) = (new.spec.cidrs, old.spec.cidrs)
        guard now.count == before.count || now.count == 2 && before.count == 1 else {
            return errors.invalid("spec.cidrs", JSONValue(now.value), "field is immutable")
        }
        for (index, (now, before)) in zip(now, before).enumerated() where now != before {
            errors.invalid("spec.cidrs[\(index)]", now, "field is immutable")
        }
        if now.count > before.count { ranges(new, &errors) }
    }
}
