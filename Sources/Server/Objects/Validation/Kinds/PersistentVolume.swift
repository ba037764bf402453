internal import Kubernetes
internal import Wire

enum PersistentVolumeRules {
    static let kinds = [
        KindRules(CoreV1.PersistentVolume.self) { volume in
            volume.traits = .deletionReturnsObject
            volume.defaults = [
                // The spec in a VolumeAttachment has no defaults.
                defaults(CoreV1.PersistentVolume.self) { volume in
                    if volume.spec.persistentVolumeReclaimPolicy.isEmpty {
                        volume.spec.persistentVolumeReclaimPolicy = "Retain"
                    }
                    if volume.spec.volumeMode == nil { volume.spec.volumeMode = "Filesystem" }
                },
                defaults(CoreV1.PersistentVolumeStatus.self, ["phase": "Pending"]),
            ]
            volume.checks = [
                checks(CoreV1.PersistentVolume.self, .each("spec"), .rule(portal)),
                checks(
                    CoreV1.PersistentVolumeSpec.self,
                    .required("accessModes"), .rule(checkSpec),
                    .oneOf("persistentVolumeReclaimPolicy", "Delete", "Recycle", "Retain"),
                    .each("nodeAffinity", "persistentVolumeSource"), .rule(source),
                    .form("storageClassName", Syntax.dnsSubdomain),
                    .oneOf("volumeMode", "Block", "Filesystem"), .rule(attributesClass)),
                checks(
                    CoreV1.VolumeNodeAffinity.self,
                    .required("required", "must specify required node constraints"), .each("required")),
                checks(
                    CoreV1.PersistentVolumeSource.self,
                    .union(
                        [
                            "hostPath", .init("gcePersistentDisk", path: "persistentDisk"), "awsElasticBlockStore",
                            "glusterfs", "flocker", "nfs", "rbd", "quobyte", .init("cephfs", refusedPath: "cephFS"),
                            "iscsi",
                            "cinder", "fc", "flexVolume", "azureFile", "vsphereVolume", "photonPersistentDisk",
                            "portworxVolume", "azureDisk", "scaleIO", "local", "storageos", "csi",
                        ], none: "must specify a volume type", several: VolumeChecks.several)),
            ]
            volume.prepareForUpdate = { new, old, subresource, context in
                if subresource == "status" { keepTransitionTime(&new.status, old.status, now: context.now) }
            }
            volume.prepareForCreate = { volume, context in
                volume.status.phase = "Pending"
                volume.status.lastPhaseTransitionTime = context.now
            }
            volume.checkUpdate = checkUpdate
            volume.warnings = { new, _ in StorageWarnings.volume(new) }
        }
    ]

    @Sendable private static func checkSpec(
        _ spec: CoreV1.PersistentVolumeSpec, _ errors: inout ErrorCollector
    ) {
        modes(spec.accessModes, &errors)
        let capacity = spec.capacity
        if capacity.isEmpty { errors.required("capacity") }
        if capacity["storage"] == nil || capacity.count > 1 {
            errors.notSupported("capacity", JSONValue(spec.tree["capacity"]), ["storage"])
        }
        for (name, quantity) in capacity.sorted(by: { $0.key.precedes($1.key) }) {
            positive("capacity[\(name)]", quantity, &errors)
        }
    }

    @Sendable private static func source(
        _ spec: CoreV1.PersistentVolumeSpec, _ errors: inout ErrorCollector
    ) {
        let source = spec.persistentVolumeSource
        if source.local != nil, spec.nodeAffinity == nil {
            errors.required("nodeAffinity", "Local volume requires node affinity")
        }
        if let path = source.hostPath?.path, !path.isEmpty, path.allSatisfy({ $0 == "/" || $0 == "." }),
            path.hasPrefix("/"), spec.persistentVolumeReclaimPolicy == "Recycle"
        {
            errors.forbidden("persistentVolumeReclaimPolicy", "may not be 'recycle' for a hostPath mount of '/'")
        }
    }

    @Sendable private static func portal(_ volume: CoreV1.PersistentVolume, _ errors: inout ErrorCollector) {
        guard let target = volume.spec.persistentVolumeSource.iscsi, target.initiatorName != nil else { return }
        errors.about("spec.iscsi.targetPortal") {
            $0.invalid(
                "spec.iscsi.targetportal", target.targetPortal,
                VolumeChecks.portalProblems(target.targetPortal, volume: volume.metadata.name))
        }
    }

    @Sendable private static func attributesClass(
        _ spec: CoreV1.PersistentVolumeSpec, _ errors: inout ErrorCollector
    ) {
        guard let name = spec.volumeAttributesClassName else { return }
        if name.isEmpty {
            errors.required("volumeAttributesClassName", "an empty string is disallowed")
        } else {
            errors.invalid("volumeAttributesClassName", name, Syntax.dnsSubdomain(name))
        }
        if spec.persistentVolumeSource.csi == nil {
            errors.required("csi", "has to be specified when using volumeAttributesClassName")
        }
    }

    /// The time at which the volume came into its phase.
    private static func keepTransitionTime(
        _ new: inout CoreV1.PersistentVolumeStatus, _ old: CoreV1.PersistentVolumeStatus, now: Timestamp
    ) {
        let before = old.lastPhaseTransitionTime
        if new.phase == old.phase {
            if new.lastPhaseTransitionTime == nil { new.lastPhaseTransitionTime = before }
        } else if new.lastPhaseTransitionTime == nil || new.lastPhaseTransitionTime == before {
            new.lastPhaseTransitionTime = now
        }
    }

    @Sendable private static func checkUpdate(
        _ new: CoreV1.PersistentVolume, _ old: CoreV1.PersistentVolume, _ subresource: String?,
        _ errors: inout ErrorCollector
    ) {
        var source = new.spec.persistentVolumeSource
        // A driver may learn later how to make volumes larger.
        if old.spec.persistentVolumeSource.csi?.controllerExpandSecretRef == nil {
            source.csi?.controllerExpandSecretRef = nil
        }
        if source != old.spec.persistentVolumeSource {
            errors.forbidden(
                "spec.persistentvolumesource",
                "spec.persistentvolumesource is immutable after creation\n"
                    + InternalValue(source).difference(from: old.spec.persistentVolumeSource))
        }
        if new.spec.volumeMode != old.spec.volumeMode {
            errors.invalid("volumeMode", JSONValue(new.spec.volumeMode), "field is immutable")
        }
        if let affinity = old.spec.nodeAffinity, !isSame(new.spec.nodeAffinity, affinity) {
            errors.without(.mutableVolumeAffinity) {
                $0.invalid(
                    "nodeAffinity", InternalValue(new.spec.nodeAffinity ?? CoreV1.VolumeNodeAffinity()),
                    "field is immutable, except for updating from beta label to GA")
            }
        }
        if old.spec.volumeAttributesClassName != nil, new.spec.volumeAttributesClassName == nil {
            errors.forbidden("spec.volumeAttributesClassName", "update from non-nil value to nil is forbidden")
        }
    }

    private static let newLabels = [
        "failure-domain.beta.kubernetes.io/zone": "topology.kubernetes.io/zone",
        "failure-domain.beta.kubernetes.io/region": "topology.kubernetes.io/region",
        "beta.kubernetes.io/os": "kubernetes.io/os", "beta.kubernetes.io/arch": "kubernetes.io/arch",
        "beta.kubernetes.io/instance-type": "node.kubernetes.io/instance-type",
    ]

    /// Whether the affinities are equal, once labels of old names have their new ones.
    private static func isSame(_ new: CoreV1.VolumeNodeAffinity?, _ old: CoreV1.VolumeNodeAffinity) -> Bool {
        if new == old { return true }
        guard var old = old.required, let new = new?.required else { return false }
        guard new.nodeSelectorTerms.count == old.nodeSelectorTerms.count else { return false }
        old.nodeSelectorTerms.updateEach(with: new.nodeSelectorTerms) { term, newTerm in
            term.matchExpressions.updateEach(with: newTerm.matchExpressions) {
                if newLabels[$0.key] == $1.key { $0.key = $1.key }
            }
        }
        return new == old
    }

    // MARK: Shared with claims

    private static let accessModes = [
        "ReadOnlyMany", "ReadWriteMany", "ReadWriteOnce", "ReadWriteOncePod",
    ]

    static func modes(_ modes: [String], _ errors: inout ErrorCollector) {
        for mode in modes where !accessModes.contains(mode) {
            errors.notSupported("accessModes", mode, accessModes)
        }
        if modes.contains("ReadWriteOncePod"),
            modes.contains(where: { $0 != "ReadWriteOncePod" && accessModes.contains($0) })
        {
            errors.forbidden(
                "accessModes",
                "may not use ReadWriteOncePod with other access modes")
        }
    }

    static func positive(
        _ field: String, _ quantity: Quantity?, _ errors: inout ErrorCollector
    ) {
        guard let quantity else { return errors.required(field) }
        if quantity.sign <= 0 {
            errors.invalid(field, quantity.text, "must be greater than zero")
        }
    }
}
