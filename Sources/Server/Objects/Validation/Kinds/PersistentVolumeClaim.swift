internal import Kubernetes
internal import Wire

enum PersistentVolumeClaimRules {
    static let kinds = [
        KindRules(CoreV1.PersistentVolumeClaim.self) { claim in
            claim.traits = .deletionReturnsObject
            claim.defaults = [
                defaults(CoreV1.PersistentVolumeClaimSpec.self, ["volumeMode": "Filesystem"]),
                defaults(CoreV1.PersistentVolumeClaimStatus.self, ["phase": "Pending"]),
            ]
            claim.checks = [
                checks(CoreV1.PersistentVolumeClaim.self, .each("spec")),
                checks(
                    CoreV1.PersistentVolumeClaimSpec.self,
                    .required("accessModes", "at least 1 access mode is required"), .each("selector"),
                    .rule { (spec: CoreV1.PersistentVolumeClaimSpec, errors) in
                        PersistentVolumeRules.modes(spec.accessModes, &errors)
                        let storage = spec.resources.requests["storage"]
                        PersistentVolumeRules.positive("resources[storage]", storage, &errors)
                    },
                    .emptyOrForm("storageClassName", Syntax.dnsSubdomain),
                    .oneOf("volumeMode", "Block", "Filesystem"), .rule(sources),
                    .emptyOrForm("volumeAttributesClassName", Syntax.dnsSubdomain)),
            ]
            claim.prepareForCreate = { claim, _ in
                claim.status.phase = "Pending"
                synchronizeSources(&claim.spec, nil)
            }
            claim.prepareForUpdate = { new, old, subresource, _ in
                if subresource == nil { synchronizeSources(&new.spec, old.spec) }
            }
            claim.checkUpdate = checkUpdate
            claim.checkStatus = checkStatus
            claim.warnings = { new, _ in StorageWarnings.claim(new) }
        }
    ]

    @Sendable private static func checkUpdate(
        _ new: CoreV1.PersistentVolumeClaim, _ old: CoreV1.PersistentVolumeClaim,
        _ subresource: String?, _ errors: inout ErrorCollector
    ) {
        var (spec, before) = (new.spec, old.spec)
        synchronizeSources(&before, old.spec)
        if before.volumeName.isEmpty { spec.volumeName = "" }
        // A claim without a class may get one.
        if old.storageClass == nil { spec.storageClassName = nil }
        if old.status.phase == "Bound" {
            if !spec.resources.requests.isEmpty {
                spec.resources.requests["storage"] = before.resources.requests["storage"]
            }
            spec.volumeAttributesClassName = before.volumeAttributesClassName
        }
        if spec != before {
            errors.forbidden(
                "spec",
                "spec is immutable after creation except resources.requests "
                    + "and volumeAttributesClassName for bound claims\n"
                    + InternalValue(spec).difference(from: before))
        }
        checkSize(new, old, &errors)
        if new.spec.volumeMode != old.spec.volumeMode {
            errors.invalid("volumeMode", JSONValue(new.spec.volumeMode), "field is immutable")
        }
        guard new.spec.volumeAttributesClassName ?? "" == "", old.spec.volumeAttributesClassName != nil,
            old.status.currentVolumeAttributesClassName != nil
        else { return }
        let value = new.spec.volumeAttributesClassName == nil ? "nil" : "empty string"
        errors.forbidden(
            "spec.volumeAttributesClassName",
            "update to \(value) is forbidden when status.currentVolumeAttributesClassName is not nil")
    }

    /// A claim may ask for less again if it did not get more yet.
    private static func checkSize(
        _ new: CoreV1.PersistentVolumeClaim, _ old: CoreV1.PersistentVolumeClaim, _ errors: inout ErrorCollector
    ) {
        guard let size = new.spec.resources.requests["storage"],
            let before = old.spec.resources.requests["storage"], size.compare(before) < 0,
            size.compare(old.status.capacity["storage"] ?? Quantity(0)) <= 0
        else { return }
        errors.forbidden("spec.resources.requests.storage", "field can not be less than status.capacity")
    }

    private static let resizeStates = [
        "ControllerResizeInProgress", "ControllerResizeInfeasible", "NodeResizeInProgress",
        "NodeResizeInfeasible", "NodeResizePending",
    ]

    @Sendable private static func checkStatus(
        _ new: CoreV1.PersistentVolumeClaim, _ old: CoreV1.PersistentVolumeClaim, _ errors: inout ErrorCollector
    ) {
        errors.at("status") { errors in
            errors.amounts("capacity", new.status.capacity)
            for (name, state) in new.status.allocatedResourceStatuses.sorted(by: { $0.key.precedes($1.key) }) {
                resourceName("allocatedResourceStatuses", name, &errors)
                if !resizeStates.contains(state) {
                    errors.notSupported("allocatedResourceStatuses", name, resizeStates)
                }
            }
            for name in new.status.allocatedResources.keys.sorted() {
                resourceName("allocatedResources", name, &errors)
            }
            errors.amounts("allocatedResources", new.status.allocatedResources)
        }
    }

    private static func resourceName(_ field: String, _ name: String, _ errors: inout ErrorCollector) {
        let problems = Syntax.qualifiedName(name)
        errors.invalid(field, name, problems)
        if problems.isEmpty, !name.contains("/") || name.contains("kubernetes.io/") {
            errors.oneOf(["storage"], field, name)
        }
    }

    // MARK: Data sources

    /// Fills each of two fields from the other: the old one that names a claim or snapshot from which the
    /// volume is filled, and the newer one for anything. Drops what the old one may not name, as ever.
    static func synchronizeSources(
        _ new: inout CoreV1.PersistentVolumeClaimSpec, _ old: CoreV1.PersistentVolumeClaimSpec?
    ) {
        let wasFilled = old?.dataSource != nil || old?.dataSourceRef != nil
        if !wasFilled, new.dataSourceRef == nil, let source = new.dataSource, !isKnown(source) {
            new.dataSource = nil
        }
        if let source = new.dataSource, new.dataSourceRef == nil {
            new.dataSourceRef = CoreV1.TypedObjectReference {
                ($0.apiGroup, $0.kind, $0.name) = (source.apiGroup, source.kind, source.name)
            }
        } else if let source = new.dataSourceRef, new.dataSource == nil,
            source.namespace?.isEmpty != false
        {
            new.dataSource = CoreV1.TypedLocalObjectReference {
                ($0.apiGroup, $0.kind, $0.name) = (source.apiGroup, source.kind, source.name)
            }
        }
    }

    private static func isKnown(_ source: CoreV1.TypedLocalObjectReference) -> Bool {
        switch source.apiGroup ?? "" {
        case "": source.kind == "PersistentVolumeClaim"
        case "snapshot.storage.k8s.io": source.kind == "VolumeSnapshot"
        default: false
        }
    }

    @Sendable private static func sources(
        _ spec: CoreV1.PersistentVolumeClaimSpec, _ errors: inout ErrorCollector
    ) {
        let (source, reference) = (spec.dataSource, spec.dataSourceRef)
        if let source {
            errors.at("dataSource") { check(source.apiGroup, source.kind, source.name, &$0) }
        }
        guard let reference else { return }
        errors.at("dataSourceRef") { errors in
            check(reference.apiGroup, reference.kind, reference.name, &errors)
            if let namespace = reference.namespace, !namespace.isEmpty {
                errors.invalid("namespace", namespace, Syntax.dnsLabel(namespace))
            }
        }
        guard let source else { return }
        let isSame =
            source.apiGroup == reference.apiGroup && source.kind == reference.kind
            && source.name == reference.name
        // Kubernetes shows the path of the field, whose parts are private, as the value.
        if reference.namespace?.isEmpty == false {
            errors.invalid(
                nil, Verbatim(rendered: "{}"),
                "may not be specified when dataSourceRef.namespace is specified")
        } else if !isSame {
            errors.invalid(nil, Verbatim(rendered: "{}"), "must match dataSourceRef")
        }
    }

    private static func check(
        _ group: String?, _ kind: String, _ name: String, _ errors: inout ErrorCollector
    ) {
        if name.isEmpty { errors.required("name") }
        if kind.isEmpty { errors.required("kind") }
        let group = group ?? ""
        if group.isEmpty {
            if kind != "PersistentVolumeClaim" {
                errors.invalid(nil, kind, "must be 'PersistentVolumeClaim' when referencing the default apiGroup")
            }
        } else {
            errors.invalid("apiGroup", group, Syntax.dnsSubdomain(group))
        }
    }
}

extension ErrorCollector {
    /// Amounts that exist, and so are not negative.
    mutating func amounts(_ field: String, _ amounts: [String: Quantity]) {
        for (name, quantity) in amounts.sorted(by: { $0.key.precedes($1.key) }) where quantity.sign < 0 {
            invalid("\(field)[\(name)]", Int(quantity.units), "must be a valid resource quantity")
        }
    }
}
