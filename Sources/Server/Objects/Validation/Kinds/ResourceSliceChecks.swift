import APIErrors
internal import Kubernetes
internal import Wire

/// Checks of the devices that a driver offers.
enum ResourceSliceChecks {
    static let tables: [TypeChecks] = [
        checks(ResourceV1.ResourceSlice.self, .each("spec")),
        checks(ResourceV1.ResourceSliceSpec.self, .rule(checkSpec)),
        checks(
            ResourceV1.DeviceTaint.self, .form("key", Syntax.qualifiedName, isRequired: true),
            .form("value", Syntax.labelValue), .oneOf("effect", "NoExecute", "NoSchedule", "None", isRequired: true)),
    ]

    private static let (devicesMax, devicesWithMoreMax, counterSetsMax, taintsMax) = (128, 64, 8, 16)

    @Sendable private static func checkSpec(
        _ spec: ResourceV1.ResourceSliceSpec, _ errors: inout ErrorCollector
    ) {
        errors.driver("driver", spec.driver)
        errors.pool("pool.name", spec.pool.name)
        if spec.pool.resourceSliceCount <= 0 {
            errors.invalid("pool.resourceSliceCount", spec.pool.resourceSliceCount, "must be greater than zero")
        }
        if spec.pool.generation < 0 {
            errors.invalid("pool.generation", spec.pool.generation, "must be greater than or equal to zero")
        }
        var places = self.places(spec.nodeName, spec.nodeSelector, spec.allNodes, &errors)
        if let terms = spec.nodeSelector?.nodeSelectorTerms, terms.count != 1 {
            errors.invalid(
                "nodeSelector.nodeSelectorTerms", JSONValue(terms.value),
                "must have exactly one node selector term")
        }
        if let isPerDevice = spec.perDeviceNodeSelection {
            if isPerDevice {
                places.append("`perDeviceNodeSelection`")
            } else {
                errors.invalid("perDeviceNodeSelection", false, "must be either unset or set to true")
            }
        }
        let rule = "exactly one of `nodeName`, `nodeSelector`, `allNodes`, `perDeviceNodeSelection` is required"
        if places.isEmpty { errors.required(nil, rule) }
        if places.count > 1 {
            errors.invalid(nil, "{\(places.joined(separator: ", "))}", "\(rule), but multiple fields are set")
        }
        if spec.tree["sharedCounters"] != nil, spec.tree["devices"] != nil {
            errors.invalid(nil, "", "only one of `sharedCounters` or `devices` is allowed")
        }
        let hasMore = spec.devices.contains { !$0.taints.isEmpty || !$0.consumesCounters.isEmpty }
        let countMax = hasMore ? devicesWithMoreMax : devicesMax
        errors.limited("devices", spec.devices, countMax: countMax, uniqueBy: \.name) {
            device($1, choosesNode: spec.perDeviceNodeSelection == true, &$0)
        }
        errors.limited("sharedCounters", spec.sharedCounters, countMax: counterSetsMax, uniqueBy: \.name) {
            if $1.name.isEmpty { $0.required("name") } else { $0.invalid("name", $1.name, Syntax.dnsLabel($1.name)) }
            DeviceCapacityChecks.counters($1.counters, &$0)
        }
    }

    /// Which ways of saying where devices are were taken.
    private static func places(
        _ name: String?, _ selector: CoreV1.NodeSelector?, _ isEverywhere: Bool?, _ errors: inout ErrorCollector
    ) -> [String] {
        var places: [String] = []
        if let name {
            if name.isEmpty {
                errors.invalid("nodeName", name, "must be either unset or set to a non-empty string")
            } else {
                places.append("`nodeName`")
                errors.invalid("nodeName", name, Syntax.dnsSubdomain(name))
            }
        }
        if let selector {
            places.append("`nodeSelector`")
            errors.at("nodeSelector") { ObjectRules.check(selector.tree, &$0) }
        }
        if let isEverywhere {
            if isEverywhere {
                places.append("`allNodes`")
            } else {
                errors.invalid("allNodes", false, "must be either unset or set to true")
            }
        }
        return places
    }

    // MARK: Devices

    private static let (attributesMax, bindingConditionsMax, counterConsumptionsMax) = (32, 4, 2)

    private static func device(
        _ device: ResourceV1.Device, choosesNode: Bool, _ errors: inout ErrorCollector
    ) {
        errors.invalid("name", device.name, Syntax.dnsLabel(device.name))
        let count = device.attributes.count + device.capacity.count
        if count > attributesMax {
            errors.invalid(
                nil, count,
                "the total number of attributes and capacities must not exceed \(attributesMax)")
        }
        for (name, attribute) in device.attributes.sorted(by: { $0.key.precedes($1.key) }) {
            errors.deviceIdentifier("attributes", name)
            errors.at("attributes") { $0.at(key: name) { self.attribute(attribute, &$0) } }
        }
        for (name, capacity) in device.capacity.sorted(by: { $0.key.precedes($1.key) }) {
            errors.deviceIdentifier("capacity", name)
            guard let policy = capacity.requestPolicy else { continue }
            if device.allowMultipleAllocations != true {
                errors.forbidden("capacity[\(name)].requestPolicy", "allowMultipleAllocations must be true")
                continue
            }
            errors.at("capacity") { errors in
                errors.at(key: name) { errors in
                    errors.at("requestPolicy") {
                        DeviceCapacityChecks.policy(policy, of: capacity.value ?? .zero, &$0)
                    }
                }
            }
        }
        errors.limited("taints", device.taints, countMax: taintsMax) { ObjectRules.check($1.tree, &$0) }
        let consumed = device.consumesCounters
        errors.limited("consumesCounters", consumed, countMax: counterConsumptionsMax, uniqueBy: \.counterSet) {
            if $1.counterSet.isEmpty {
                $0.required("counterSet")
            } else {
                $0.invalid("counterSet", $1.counterSet, Syntax.dnsLabel($1.counterSet))
            }
            DeviceCapacityChecks.counters($1.counters, &$0)
        }
        node(of: device, choosesNode, &errors)
        binding(device.bindingConditions, device.bindingFailureConditions, &errors)
    }

    private static func node(
        of device: ResourceV1.Device, _ isChosen: Bool, _ errors: inout ErrorCollector
    ) {
        guard isChosen else {
            if device.nodeName != nil || device.nodeSelector != nil || device.allNodes != nil {
                errors.invalid(
                    nil, Verbatim(rendered: "null"),
                    "`nodeName`, `nodeSelector` and `allNodes` can only "
                        + "be set if `perDeviceNodeSelection` is set to true in the ResourceSlice spec")
            }
            return
        }
        let places = self.places(device.nodeName, device.nodeSelector, device.allNodes, &errors)
        let rule =
            "exactly one of `nodeName`, `nodeSelector`, or `allNodes` is required when "
            + "`perDeviceNodeSelection` is set to true in the ResourceSlice spec"
        if places.isEmpty { errors.required(nil, rule) }
        if places.count > 1 { errors.invalid(nil, "{\(places.joined(separator: ", "))}", rule) }
    }

    private static let valueBytesMax = 64

    private static func attribute(_ attribute: ResourceV1.DeviceAttribute, _ errors: inout ErrorCollector) {
        if let version = attribute.version, !Syntax.isSemanticVersion(version) {
            errors.invalid("version", version, "must be a string compatible with semver.org spec 2.0.0")
        }
        for (field, text) in [("string", attribute.string), ("version", attribute.version)] {
            if let text, text.utf8.count > valueBytesMax { errors.tooLong(field, bytesMax: valueBytesMax) }
        }
        let valueCount = attribute.tree.contents.count { _ in true }
        if valueCount == 1 { return }
        let shown: any BadValue = if valueCount == 0 { "" } else { InternalValue(attribute) }
        errors.invalid(nil, shown, "exactly one value must be specified")
    }

    /// Conditions under which a pod is bound to the node of its device.
    static func binding(_ good: [String], _ bad: [String], _ errors: inout ErrorCollector) {
        for (field, conditions) in [("bindingConditions", good), ("bindingFailureConditions", bad)] {
            errors.limited(field, conditions, countMax: bindingConditionsMax, uniqueBy: \.self) {
                $0.invalid(nil, $1, Syntax.qualifiedName($1))
            }
        }
        let conditions = Set(good)
        errors.each("bindingFailureConditions", of: bad) { errors, condition in
            if conditions.contains(condition) {
                errors.invalid(
                    nil, condition,
                    "bindingFailureConditions must not overlap with bindingConditions")
            }
        }
        if good.isEmpty, !bad.isEmpty {
            errors.invalid(
                "bindingConditions", JSONValue(good.value),
                "bindingConditions are required to use bindingFailureConditions")
        }
        if bad.isEmpty, !good.isEmpty {
            errors.invalid(
                "bindingFailureConditions", JSONValue(bad.value),
                "bindingFailureConditions are required to use bindingConditions")
        }
    }
}
