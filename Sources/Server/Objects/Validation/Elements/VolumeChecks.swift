import APIErrors
internal import Kubernetes
internal import Wire

/// Checks of a pod's volumes, and of the most common sources.
enum VolumeChecks {
    static let several = "may not specify more than 1 volume type"

    static let tables: [TypeChecks] = [
        checks(CoreV1.Volume.self, .form("name", Syntax.dnsLabel, isRequired: true)),
        checks(
            CoreV1.VolumeSource.self,
            .union(
                [
                    "emptyDir", "hostPath", "gitRepo", .init("gcePersistentDisk", path: "persistentDisk"),
                    "awsElasticBlockStore", "secret", "nfs", "iscsi", "glusterfs", "flocker",
                    "persistentVolumeClaim", "rbd", "cinder", .init("cephfs", refusedPath: "cephFS"), "quobyte",
                    .init("downwardAPI", refusedPath: "downwarAPI"), "fc", "flexVolume", "configMap", "azureFile",
                    "vsphereVolume", "photonPersistentDisk", "portworxVolume", "azureDisk", "storageos",
                    "projected", "scaleIO", "csi", "ephemeral", "image",
                ], none: "must specify a volume type", several: several)),
        checks(
            CoreV1.EmptyDirVolumeSource.self,
            .field("sizeLimit") { (limit: Quantity, errors) in
                if limit.sign < 0 {
                    errors.forbidden("sizeLimit", "SizeLimit field must be a valid resource quantity")
                }
            }),
        checks(
            CoreV1.HostPathVolumeSource.self, .required("path"),
            .text("path") { path, errors in errors.descending("path", path, isRelative: false) },
            .oneOf(
                "type", "", "BlockDevice", "CharDevice", "Directory", "DirectoryOrCreate",
                "File", "FileOrCreate", "Socket")),
        checks(
            CoreV1.SecretVolumeSource.self,
            .required("secretName"), .mode("defaultMode"), .each("items")),
        checks(
            CoreV1.ConfigMapVolumeSource.self,
            .rule { (source: CoreV1.ConfigMapVolumeSource, errors) in
                if source.localObjectReference.name.isEmpty { errors.required("name") }
            }, .mode("defaultMode"), .each("items")),
        checks(
            CoreV1.KeyToPath.self, .required("key"), .required("path"),
            .text("path") { path, errors in errors.fileInVolume("path", path) }, .mode("mode")),
        checks(CoreV1.PersistentVolumeClaimVolumeSource.self, .required("claimName")),
        checks(
            CoreV1.DownwardAPIVolumeSource.self, .mode("defaultMode"),
            .rule { (source: CoreV1.DownwardAPIVolumeSource, errors) in
                // Kubernetes reports errors in an item at the volume.
                for item in source.items { downwardFile(item, &errors) }
            }),
        checks(
            CoreV1.CSIVolumeSource.self, .driver("driver"),
            .rule { (source: CoreV1.CSIVolumeSource, errors) in
                guard let name = source.nodePublishSecretRef?.name else { return }
                if name.isEmpty {
                    errors.required("nodePublishSecretRef.name")
                } else {
                    errors.invalid("name", name, Syntax.dnsSubdomain(name))
                }
            }),
        checks(CoreV1.EphemeralVolumeSource.self, .required("volumeClaimTemplate"), .each("volumeClaimTemplate")),
        checks(CoreV1.PersistentVolumeClaimTemplate.self, .rule(claimTemplate), .each("spec")),
        checks(
            CoreV1.ImageVolumeSource.self,
            .rule { (source: CoreV1.ImageVolumeSource, errors) in
                if errors.pod.name != nil, source.reference.isEmpty { errors.required("reference") }
            }, .oneOf("pullPolicy", "Always", "IfNotPresent", "Never", isRequired: true)),
    ]

    // MARK: All volumes

    /// Checks the sources and the unique names of a pod's volumes. Mounts cannot refer to an invalid volume.
    static let volumes: Check = .rule(eachVolume)

    @Sendable private static func eachVolume(_ spec: CoreV1.PodSpec, _ errors: inout ErrorCollector) {
        for name in errors.pod.claimTemplates { errors.pod.volumes[name] = true }
        let volumes = spec.volumes
        let made =
            errors.pod.name.map { pod in
                Set(
                    volumes.filter { $0.volumeSource.ephemeral != nil && Budget.spend(bytes: pod.utf8.count) }.map {
                        "\(pod)-\($0.name)"
                    })
            } ?? []
        errors.each("volumes", of: volumes) { errors, volume in
            let name = volume.name
            if errors.pod.claimTemplates.contains(name) { return }
            let mark = errors.all.count
            // Most pods have this source from admission. It is valid, and comparing the shared buffer is fast.
            let source = volume.volumeSource
            if source != PodAdmission.tokenSource { check(source, of: name, &errors) }
            ObjectRules.check(volume.tree, &errors)
            if errors.pod.volumes[name] != nil { errors.duplicate("name", name) }
            let claim = source.persistentVolumeClaim
            if errors.isClean(since: mark) {
                errors.pod.volumes[name] = claim != nil || source.ephemeral != nil
            }
            if let claim, made.contains(claim.claimName) {
                errors.invalid(
                    "persistentVolumeClaim.claimName", claim.claimName,
                    "must not reference a PVC that gets created for an ephemeral volume")
            }
        }
    }

    /// An iSCSI volume with its own initiator gets an interface that is named after the volume and the portal.
    static func portalProblems(_ portal: String, volume: String) -> [String] {
        guard volume.utf8.count + 1 + portal.utf8.count > 64 else { return [] }
        return [
            "Total length of <volume name>:<iscsi.targetPortal> must be under "
                + "64 characters if iscsi.initiatorName is specified."
        ]
    }

    private static func check(
        _ source: CoreV1.VolumeSource, of name: String, _ errors: inout ErrorCollector
    ) {
        ObjectRules.check(source.tree, &errors)
        if let target = source.iscsi, target.initiatorName != nil {
            errors.invalid("name", name, portalProblems(target.targetPortal, volume: name))
        }
        if source.ephemeral != nil, let pod = errors.pod.name, !pod.isEmpty, !name.isEmpty {
            let claim = "\(pod)-\(name)"
            for problem in Syntax.dnsSubdomain(claim) {
                errors.invalid("name", name, "PVC name \(claim.goQuoted): \(problem)")
            }
        }
    }

    // MARK: Sources

    @Sendable private static func claimTemplate(
        _ template: CoreV1.PersistentVolumeClaimTemplate, _ errors: inout ErrorCollector
    ) {
        errors.at("metadata") { MetadataChecks.claimTemplate(template.metadata, &$0) }
    }

    private static let downwardFields = [
        "metadata.annotations", "metadata.labels", "metadata.name", "metadata.namespace",
        "metadata.uid",
    ]

    static func downwardFile(_ file: CoreV1.DownwardAPIVolumeFile, _ errors: inout ErrorCollector) {
        if file.path.isEmpty { errors.required("path") }
        errors.fileInVolume("path", file.path)
        switch (file.fieldRef, file.resourceFieldRef) {
        case (let field?, let resource):
            errors.at("fieldRef") { EnvironmentChecks.fieldSelector(field, downwardFields, &$0) }
            if resource != nil {
                errors.invalid(
                    nil, "resource",
                    "fieldRef and resourceFieldRef can not be specified simultaneously")
            }
        case (nil, let resource?):
            errors.at("resourceFieldRef") { EnvironmentChecks.resourceSelector(resource, ofVolume: true, &$0) }
        case (nil, nil): errors.required(nil, "one of fieldRef and resourceFieldRef is required")
        }
        errors.fileMode("mode", file.mode)
    }
}

extension Check {
    /// Checks the mode bits of a file.
    static func mode(_ name: String) -> Check { .field(name) { (mode: Int, errors) in errors.fileMode(name, mode) } }

    /// Checks the name of a storage driver.
    static func driver(_ name: String) -> Check {
        .message { message, errors in errors.driver(name, message[name].flatMap(String.init) ?? "") }
    }
}

extension ErrorCollector {
    mutating func fileMode(_ field: String, _ mode: Int?) {
        guard let mode, !(0...0o777).contains(mode) else { return }
        invalid(field, mode, "must be a number between 0 and 0777 (octal), both inclusive")
    }

    mutating func driver(_ field: String, _ name: String) {
        if name.isEmpty { required(field) }
        if name.utf8.count > 63 { tooLong(field, bytesMax: 63) }
        invalid(field, name, Syntax.dnsSubdomain(name.lowercased()))
    }

    /// Checks the path of a file in a volume. Names that begin with two dots are reserved for the node.
    mutating func fileInVolume(_ field: String, _ path: String) {
        descending(field, path)
        if path.hasPrefix(".."), !path.hasPrefix("../") {
            invalid(field, path, "must not start with '..'")
        }
    }

    /// Checks that a path does not contain `..`.
    mutating func descending(_ field: String, _ path: String, isRelative: Bool = true) {
        if path.isEmpty { return }
        if isRelative, path.utf8.first == UInt8(ascii: "/") {
            invalid(field, path, "must be a relative path")
        }
        guard path.utf8.contains(UInt8(ascii: ".")) else { return }
        if path.split(separator: "/").contains("..") {
            invalid(field, path, "must not contain '..'")
        }
    }
}
