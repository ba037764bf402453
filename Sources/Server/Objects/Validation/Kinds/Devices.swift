internal import Kubernetes
internal import Wire

/// Devices that pods claim, and those that nodes have.
enum DeviceRules {
    static let kinds = [
        KindRules(ResourceV1.ResourceClaim.self) { claim in
            claim.traits = .deletionReturnsObject
            claim.defaults = [
                defaults(ResourceV1.ExactDeviceRequest.self, ["allocationMode": "ExactCount"]) { request in
                    if request.allocationMode == "ExactCount", request.count == 0 { request.count = 1 }
                },
                defaults(ResourceV1.DeviceSubRequest.self, ["allocationMode": "ExactCount"]) { request in
                    if request.allocationMode == "ExactCount", request.count == 0 { request.count = 1 }
                },
                defaults(ResourceV1.DeviceToleration.self, ["operator": "Equal"]),
            ]
            claim.checks =
                DeviceClaimChecks.tables + [
                    checks(ResourceV1.ResourceClaim.self, .each("spec")),
                    checks(ResourceV1.ResourceClaimSpec.self, .each("devices")),
                ]
            claim.checksWholeUpdate = false
            claim.immutableFields = ["spec"]
            claim.metadataKeptByStatus = MetaV1.ObjectMeta.writtenFields
            claim.prepareForUpdate = { new, old, subresource, _ in
                if subresource == "status" { DeviceStatusChecks.dropReportsOfReleased(&new.status, old.status) }
            }
            claim.checkStatus = DeviceStatusChecks.check
        },
        KindRules(ResourceV1.ResourceClaimTemplate.self) { template in
            template.traits = .deletionReturnsObject
            template.checks = [
                checks(ResourceV1.ResourceClaimTemplate.self, .each("spec")),
                checks(
                    ResourceV1.ResourceClaimTemplateSpec.self,
                    .rule { (spec: ResourceV1.ResourceClaimTemplateSpec, errors) in
                        errors.at("metadata") { MetadataChecks.claimTemplate(spec.metadata, &$0) }
                    }, .each("spec")),
            ]
            template.immutableFields = ["spec"]
        },
        KindRules(ResourceV1.DeviceClass.self) { kind in
            kind.traits = .deletionReturnsObject
            kind.generation = .changes()
            kind.checks = [
                checks(ResourceV1.DeviceClass.self, .each("spec")),
                checks(ResourceV1.DeviceClassSpec.self, .rule(checkClass)),
            ]
        },
        KindRules(ResourceV1.ResourceSlice.self) { slice in
            slice.traits = .deletionReturnsObject
            slice.generation = .sentChanges
            slice.defaults = [
                defaults(ResourceV1.ResourceSliceSpec.self) { spec in
                    // An empty list matters only next to the other one, where it is an error.
                    if spec.tree["sharedCounters"] == nil, spec.tree["devices"] == .list([]) {
                        spec.tree["devices"] = nil
                    }
                    if spec.tree["devices"] == nil, spec.sharedCounters.isEmpty { spec.tree["sharedCounters"] = nil }
                }
            ]
            slice.prepareForCreate = { slice, context in dateTaints(&slice, context.now) }
            slice.prepareForUpdate = { slice, _, _, context in dateTaints(&slice, context.now) }
            slice.checks = ResourceSliceChecks.tables
            slice.immutableFields = ["spec.pool.name", "spec.driver", "spec.nodeName"]
            slice.warnings = { new, _ in OtherWarnings.resourceSlice(new) }
        },
    ]

    /// Tolerations of a taint count from the time when it was added.
    private static func dateTaints(_ slice: inout ResourceV1.ResourceSlice, _ now: Timestamp) {
        let devices = slice.spec.devices
        guard devices.contains(where: { $0.taints.contains { $0.timeAdded == nil } }) else { return }
        slice.spec.devices = devices.map { device in
            var dated = device
            dated.taints = device.taints.map { taint in
                var taint = taint
                taint.timeAdded = taint.timeAdded ?? now.wholeSeconds
                return taint
            }
            return dated
        }
    }

    @Sendable private static func checkClass(
        _ spec: ResourceV1.DeviceClassSpec, _ errors: inout ErrorCollector
    ) {
        errors.limited("selectors", spec.selectors, countMax: 32) { DeviceClaimChecks.selector($1, &$0) }
        errors.limited("config", spec.config, countMax: 32) {
            DeviceClaimChecks.configuration($1.deviceConfiguration, &$0)
        }
        if let name = spec.extendedResourceName, !ResourceChecks.isExtendedName(name) {
            errors.invalid("extendedResourceName", name, "must be a valid extended resource name")
        }
    }
}

extension ErrorCollector {
    /// Runs `check` for each element of a list, unless there are too many.
    mutating func limited<Element>(
        _ field: String, _ elements: [Element], countMax: Int,
        _ check: (inout ErrorCollector, Element) -> Void
    ) {
        if elements.count > countMax { return tooMany(field, count: elements.count, countMax: countMax) }
        each(field, of: elements, check)
    }

    /// The same; then finds the elements with a key that an earlier one has.
    mutating func limited<Element>(
        _ field: String, _ elements: [Element], countMax: Int, uniqueBy key: (Element) -> String,
        _ check: (inout ErrorCollector, Element) -> Void
    ) {
        limited(field, elements, countMax: countMax, check)
        guard elements.count > 1, elements.count <= countMax else { return }
        var seen: Set<String> = []
        each(field, of: elements) { errors, element in
            let key = key(element)
            if !seen.insert(key).inserted { errors.duplicate(nil, key) }
        }
    }

    /// A pool of devices: names with slashes between them.
    mutating func pool(_ field: String, _ name: String) {
        if name.isEmpty { return required(field) }
        if name.utf8.count > 253 { tooLong(field, bytesMax: 253) }
        for part in name.split(separator: "/", omittingEmptySubsequences: false) {
            invalid(field, String(part), Syntax.dnsSubdomain(String(part)))
        }
    }

    /// The name of an attribute or a capacity: an identifier, behind a domain if `needsDomain`.
    mutating func deviceIdentifier(_ field: String, _ name: String, needsDomain: Bool = false) {
        let parts = name.split(separator: "/", omittingEmptySubsequences: false).map(String.init)
        if parts.count == 2 {
            if parts[0].isEmpty {
                invalid(field, "", "the domain must not be empty")
            } else {
                if parts[0].utf8.count > 63 { tooLong(field, bytesMax: 63) }
                invalid(field, parts[0], Syntax.dnsSubdomain(parts[0].lowercased()))
            }
            if parts[1].isEmpty { invalid(field, "", "the name must not be empty") }
        }
        if parts.count <= 2, let identifier = parts.last, parts.count == 1 || !identifier.isEmpty {
            if identifier.utf8.count > 32 { tooLong(field, bytesMax: 32) }
            invalid(field, identifier, Syntax.cIdentifier(identifier))
        }
        if needsDomain, parts.count == 1 {
            invalid(field, name, "a fully qualified name must be a domain and a name separated by a slash")
        }
    }
}
