internal import Kubernetes
internal import Wire

/// Checks of a service's addresses and their families.
enum ServiceAddressChecks {
    private static let families = ["IPv4", "IPv6"]

    /// `clusterIP` and the list that came after it say the same, and the families fit.
    @Sendable static func check(_ spec: CoreV1.ServiceSpec, _ errors: inout ErrorCollector) {
        guard spec.type != "ExternalName" else { return }
        let addresses = spec.clusterIPs
        let list = JSONValue(addresses.value)
        if spec.clusterIP.isEmpty, !addresses.isEmpty {
            errors.invalid("clusterIPs", list, "must be empty when `clusterIP` is not specified")
        } else if addresses.isEmpty, !spec.clusterIP.isEmpty {
            errors.required("clusterIPs")
        } else if addresses.first ?? "" != spec.clusterIP {
            errors.invalid("clusterIPs", list, "first value must match `clusterIP`")
        }
        self.families(of: spec, &errors)
        let mark = errors.all.count
        if addresses.first == "None", addresses.count > 1 {
            errors.invalid("clusterIPs", list, "'None' must be the first and only value")
        }
        errors.each("clusterIPs", of: addresses) { errors, address in
            if address != "None" || addresses.first != "None" { errors.address(nil, address) }
        }
        let isValid = errors.isClean(since: mark)
        if addresses.count > 2 { errors.invalid("clusterIPs", list, "may only hold up to 2 values") }
        if isValid, addresses != ["None"] { fit(addresses, spec.ipFamilies, list, &errors) }
    }

    private static func families(of spec: CoreV1.ServiceSpec, _ errors: inout ErrorCollector) {
        var seen: Set<String> = []
        errors.each("ipFamilies", of: spec.ipFamilies) { errors, family in
            if !families.contains(family) { errors.notSupported(nil, family, families) }
            if !seen.insert(family).inserted { errors.duplicate(nil, family) }
        }
        if let policy = spec.ipFamilyPolicy {
            errors.oneOf(["PreferDualStack", "RequireDualStack", "SingleStack"], "ipFamilyPolicy", policy)
        }
    }

    private static func fit(
        _ addresses: [String], _ families: [String], _ list: JSONValue, _ errors: inout ErrorCollector
    ) {
        if addresses.count > 1, Set(addresses.map { $0.contains(":") }).count == 1 {
            errors.invalid("clusterIPs", list, "may specify no more than one IP for each IP family")
        }
        for (index, (address, family)) in zip(addresses, families).enumerated()
        where self.families.contains(family) && (family == "IPv6") != address.contains(":") {
            errors.invalid(
                "clusterIPs[\(index)]", address,
                "expected an \(family) value as indicated by `ipFamilies[\(index)]`")
        }
    }

    /// A service can only have addresses of the cluster's families. One without an address and without a selector may have
    /// endpoints of any family.
    ///
    /// - Source: initIPFamilyFields in pkg/registry/core/service/storage/alloc.go.
    static func checkFamilies(_ spec: CoreV1.ServiceSpec, _ errors: inout ErrorCollector) {
        guard spec.type != "ExternalName" else { return }
        let mark = errors.all.count
        let (policy, available) = (spec.ipFamilyPolicy, errors.context.serviceFamilies)
        if policy == "SingleStack" {
            let detail = "must be 'RequireDualStack' or 'PreferDualStack' when multiple"
            if spec.clusterIPs.count == 2 {
                errors.invalid("ipFamilyPolicy", "SingleStack", "\(detail) cluster IPs are specified")
            }
            if spec.ipFamilies.count == 2 {
                errors.invalid("ipFamilyPolicy", "SingleStack", "\(detail) IP families are specified")
            }
        }
        for (index, address) in spec.clusterIPs.enumerated() where index >= spec.ipFamilies.count && address != "None" {
            let family = ServicePreparation.family(of: address)
            guard !available.contains(family) else { continue }
            errors.invalid(
                "clusterIPs[\(index)]", JSONValue(spec.clusterIPs.value), "\(family) is not configured on this cluster")
        }
        guard errors.isClean(since: mark), spec.clusterIP != "None" || !spec.selector.isEmpty else { return }
        if policy == "RequireDualStack", available.count < 2 {
            errors.invalid(
                "ipFamilyPolicy", "RequireDualStack", "this cluster is not configured for dual-stack services")
        }
        for (index, family) in spec.ipFamilies.enumerated() where !available.contains(family) {
            errors.invalid("ipFamilies[\(index)]", family, "not configured on this cluster")
        }
    }

    // MARK: Updates

    /// The first address and family are for life, unless the service changes to or from an external name.
    static func checkUpdate(_ new: CoreV1.ServiceSpec, _ old: CoreV1.ServiceSpec, _ errors: inout ErrorCollector) {
        if new.type == "ExternalName" || old.type == "ExternalName" { return }
        let isHeadless = new.clusterIPs == ["None"]
        let wasHeadless = old.clusterIPs == ["None"]
        errors.at("spec") { errors in
            if !(isHeadless && wasHeadless) {
                kept("clusterIPs", new.clusterIPs, old.clusterIPs, "clusterIP", new.ipFamilyPolicy, &errors)
            }
            if !isHeadless, !wasHeadless {
                kept("ipFamilies", new.ipFamilies, old.ipFamilies, "ipFamily", new.ipFamilyPolicy, &errors)
            }
        }
    }

    private static func kept(
        _ field: String, _ new: [String], _ old: [String], _ noun: String, _ policy: String?,
        _ errors: inout ErrorCollector
    ) {
        let list = JSONValue(new.value)
        if new.isEmpty, !old.isEmpty {
            return errors.invalid("\(field)[0]", list, "primary \(noun) can not be unset")
        }
        for (index, (new, old)) in zip(new, old).enumerated() where new != old {
            errors.invalid("\(field)[\(index)]", list, "may not change once set")
        }
        if new.count == 1, old.count > 1, policy != "SingleStack" {
            errors.invalid(
                "ipFamilyPolicy", JSONValue(policy),
                "must be set to 'SingleStack' when releasing the secondary \(noun)")
        }
    }
}
