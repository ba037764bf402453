import APIErrors
internal import Kubernetes
internal import Wire

enum NodeRules {
    static let kinds = [
        KindRules(CoreV1.Node.self) { node in
            node.defaults = [
                defaults(CoreV1.NodeStatus.self) { status in
                    if status.allocatable.isEmpty { status.allocatable = status.capacity }
                },
                defaults(CoreV1.NodeSpec.self, then: podRanges),
            ]
            node.checks = [
                checks(
                    CoreV1.Node.self, .rule(taints).reading("spec.taints"),
                    .rule(amounts).reading("status.capacity", "status.allocatable", "status.nodeInfo"),
                    .rule(features).reading("status.declaredFeatures"))
            ]
            node.checkCreate = { node, errors in podRanges(node.spec, &errors) }
            node.checkUpdate = { new, old, _, errors in checkUpdate(new, old, &errors) }
            node.checkStatus = { new, old, errors in
                ObjectRules.check(new.tree, replacing: old.tree, &errors)
                checkUpdate(new, old, &errors)
            }
            node.warnings = { new, _ in OtherWarnings.node(new) }
        }
    ]

    /// The old field for one range of addresses and the list that came after it hold the same.
    @Sendable private static func podRanges(_ spec: inout CoreV1.NodeSpec) {
        let (range, listed) = (spec.podCIDR, spec.podCIDRs.first ?? "")
        if range == listed { return }
        if range.isEmpty { spec.podCIDR = listed } else { spec.podCIDRs = [range] }
    }

    // MARK: Checks

    /// Kubernetes reports them at the metadata.
    @Sendable private static func taints(_ node: CoreV1.Node, _ errors: inout ErrorCollector) {
        var seen: Set<[String]> = []
        errors.each("metadata.taints", of: node.spec.taints) { errors, taint in
            errors.invalid("key", taint.key, Syntax.qualifiedName(taint.key))
            let problems = Syntax.labelValue(taint.value)
            if !problems.isEmpty {
                errors.invalid("value", taint.value, problems.joined(separator: ";"))
            }
            if taint.effect.isEmpty {
                errors.required("effect")
            } else {
                errors.oneOf(PlacementChecks.taintEffects, "effect", taint.effect)
            }
            if !seen.insert([taint.effect, taint.key]).inserted {
                errors.duplicate(nil, InternalValue(taint), "taints must be unique by key and effect pair")
            }
        }
    }

    @Sendable private static func amounts(_ node: CoreV1.Node, _ errors: inout ErrorCollector) {
        let status = node.status
        for (field, amounts) in [("status.capacity", status.capacity), ("status.allocatable", status.allocatable)] {
            for (name, quantity) in amounts.sorted(by: { $0.key.precedes($1.key) }) {
                errors.at(field) { $0.at(name) { ResourceChecks.quantityValue(name, quantity, &$0) } }
            }
        }
        if let bytes = status.nodeInfo.swap?.capacity, bytes <= 0 {
            errors.invalid("metadata.nodeSwapStatus.capacity", bytes, "must be greater than zero")
        }
    }

    private static let featureBytesMax = 253

    /// What a node can do beyond its version: names such as `MyFeature/subFeature`, in their order.
    @Sendable private static func features(_ node: CoreV1.Node, _ errors: inout ErrorCollector) {
        let features = node.status.declaredFeatures
        for (index, feature) in features.enumerated() {
            errors.at("status.declaredFeatures", index) { errors in
                var quoted: String { feature.goQuoted }
                if feature.utf8.count > featureBytesMax {
                    errors.invalid(
                        nil, feature,
                        "invalid feature name \(quoted): must be no more than \(featureBytesMax) characters")
                } else if !isFeature(feature) {
                    errors.invalid(
                        nil, feature,
                        "invalid feature name \(quoted): must start with an "
                            + "UpperCamelCase segment, with subsequent segments separated by '/' (e.g., MyFeature or "
                            + "MyFeature/mySubFeature), and contain only alphanumeric characters and slashes")
                }
                guard index > 0 else { return }
                if features[index - 1] == feature {
                    errors.duplicate(nil, feature)
                } else if feature.precedes(features[index - 1]) {
                    errors.invalid(nil, feature, "list must be sorted alphabetically")
                }
            }
        }
    }

    private static func isFeature(_ name: String) -> Bool {
        let first = name.utf8.first ?? 0
        return (UInt8(ascii: "A")...UInt8(ascii: "Z")).contains(first)
            && name.utf8.split(separator: UInt8(ascii: "/"), omittingEmptySubsequences: false).allSatisfy { part in
                guard let first = part.first else { return false }
                return !Syntax.isDigit(first) && part.allSatisfy(Syntax.isAlphanumeric)
            }
    }

    private static func podRanges(_ spec: CoreV1.NodeSpec, _ errors: inout ErrorCollector) {
        let ranges = spec.podCIDRs
        errors.each("spec.podCIDRs", of: ranges) { $0.addressBlock(nil, $1) }
        if ranges.count > Set(ranges.map { $0.contains(":") }).count {
            errors.invalid(
                "spec.podCIDRs", JSONValue(ranges.value),
                "may specify no more than one CIDR for each IP family")
        }
    }

    // MARK: Updates

    private static func checkUpdate(_ new: CoreV1.Node, _ old: CoreV1.Node, _ errors: inout ErrorCollector) {
        var addresses: Set<CoreV1.NodeAddress> = []
        errors.each("status.addresses", of: new.status.addresses) { errors, address in
            if !addresses.insert(address).inserted { errors.duplicate(nil, InternalValue(address)) }
        }
        let (now, before) = (new.spec, old.spec)
        if !before.podCIDRs.isEmpty, now.podCIDRs != before.podCIDRs {
            errors.forbidden("spec.podCIDRs", "node updates may not change podCIDR except from \"\" to valid")
        }
        if !before.providerID.isEmpty, now.providerID != before.providerID {
            errors.forbidden("spec.providerID", "node updates may not change providerID except from \"\" to valid")
        }
        if let source = now.configSource { configSource(source, &errors) }
        if now.externalID != before.externalID { errors.forbidden("spec.externalID", "may not be updated") }
    }

    private static func configSource(_ source: CoreV1.NodeConfigSource, _ errors: inout ErrorCollector) {
        guard let map = source.configMap else {
            return errors.invalid(
                "spec.configSource", InternalValue(source),
                "exactly one reference subfield must be non-nil")
        }
        errors.at("spec.configSource.configMap") { errors in
            for name in ["uid", "resourceVersion"] where map.tree[name] != nil {
                errors.forbidden(name, "\(name) must not be set in spec")
            }
            for (name, syntax) in [
                ("namespace", Syntax.dnsLabel), ("name", Syntax.dnsSubdomain),
                ("kubeletConfigKey", Syntax.configKey),
            ] as [(String, Syntax.Check)] {
                guard case .string(let text)? = map.tree[name] else {
                    errors.required(name)
                    continue
                }
                errors.invalid(name, text, syntax(text))
            }
        }
    }
}
