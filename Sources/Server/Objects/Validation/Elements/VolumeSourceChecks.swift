internal import Kubernetes
internal import Wire

/// Checks of volume sources for specific storage products, in pods and persistent volumes.
enum VolumeSourceChecks {
    static let tables: [TypeChecks] = [
        checks(
            CoreV1.GitRepoVolumeSource.self, .required("repository"),
            .text("directory") { $1.descending("directory", $0) }),
        checks(CoreV1.GCEPersistentDiskVolumeSource.self, .required("pdName"), partition),
        checks(CoreV1.AWSElasticBlockStoreVolumeSource.self, .required("volumeID"), partition),
        checks(
            CoreV1.NFSVolumeSource.self, .required("server"), .required("path"),
            .rule { (source: CoreV1.NFSVolumeSource, errors) in
                if !source.path.hasPrefix("/") {
                    errors.invalid("path", source.path, "must be an absolute path")
                }
            }),
        checks(CoreV1.GlusterfsVolumeSource.self, .required("endpoints"), .required("path")),
        checks(
            CoreV1.GlusterfsPersistentVolumeSource.self, .required("endpoints"), .required("path"),
            .rule { (source: CoreV1.GlusterfsPersistentVolumeSource, errors) in
                guard let namespace = source.endpointsNamespace else { return }
                errors.invalid(
                    "endpointsNamespace", namespace,
                    namespace.isEmpty
                        ? ["if the endpointnamespace is set, it must be a valid namespace name"]
                        : Syntax.dnsLabel(namespace))
            }),
        checks(CoreV1.FlockerVolumeSource.self, .rule(flocker)),
        checks(CoreV1.RBDVolumeSource.self, .required("monitors"), .required("image")),
        checks(CoreV1.RBDPersistentVolumeSource.self, .required("monitors"), .required("image")),
        checks(CoreV1.CinderVolumeSource.self, .required("volumeID"), .secretRef),
        checks(CoreV1.CinderPersistentVolumeSource.self, .required("volumeID"), .secretRef),
        checks(CoreV1.CephFSVolumeSource.self, .required("monitors")),
        checks(CoreV1.CephFSPersistentVolumeSource.self, .required("monitors")),
        checks(CoreV1.QuobyteVolumeSource.self, .rule(quobyte), .required("volume")),
        checks(
            CoreV1.FlexVolumeSource.self, .required("driver"),
            .rule { (source: CoreV1.FlexVolumeSource, errors) in
                flexOptions(source.options, &errors)
            }),
        checks(
            CoreV1.FlexPersistentVolumeSource.self, .required("driver"),
            .rule { (source: CoreV1.FlexPersistentVolumeSource, errors) in
                flexOptions(source.options, &errors)
            }),
        checks(CoreV1.AzureFileVolumeSource.self, .required("secretName"), .required("shareName")),
        checks(
            CoreV1.AzureFilePersistentVolumeSource.self, .required("secretName"), .required("shareName"),
            .rule { (source: CoreV1.AzureFilePersistentVolumeSource, errors) in
                if source.secretNamespace == "" { errors.required("secretNamespace") }
            }),
        checks(
            CoreV1.AzureDiskVolumeSource.self, .required("diskName"), .required("diskURI"),
            .oneOf("cachingMode", "None", "ReadOnly", "ReadWrite"),
            .oneOf("kind", "Dedicated", "Managed", "Shared"), .rule(azureDisk)),
        checks(CoreV1.VsphereVirtualDiskVolumeSource.self, .required("volumePath")),
        checks(CoreV1.PhotonPersistentDiskVolumeSource.self, .required("pdID")),
        checks(CoreV1.PortworxVolumeSource.self, .required("volumeID")),
        checks(CoreV1.ScaleIOVolumeSource.self, .required("gateway"), .required("system"), .required("volumeName")),
        checks(
            CoreV1.ScaleIOPersistentVolumeSource.self,
            .required("gateway"), .required("system"), .required("volumeName")),
        checks(
            CoreV1.StorageOSVolumeSource.self, .form("volumeName", Syntax.dnsLabel, isRequired: true),
            .form("volumeNamespace", Syntax.dnsLabel), .secretRef),
        checks(
            CoreV1.StorageOSPersistentVolumeSource.self, .form("volumeName", Syntax.dnsLabel, isRequired: true),
            .form("volumeNamespace", Syntax.dnsLabel), .secretRef),
        checks(
            CoreV1.LocalVolumeSource.self, .required("path"),
            .text("path") { path, errors in errors.descending("path", path, isRelative: false) }),
        checks(
            CoreV1.CSIPersistentVolumeSource.self, .driver("driver"), .required("volumeHandle"),
            .each(
                "controllerPublishSecretRef", "controllerExpandSecretRef", "nodePublishSecretRef",
                "nodeExpandSecretRef")),
        checks(
            CoreV1.SecretReference.self, .form("name", Syntax.dnsSubdomain, isRequired: true),
            .form("namespace", Syntax.dnsLabel, isRequired: true)),
        checks(CoreV1.FCVolumeSource.self, .rule(fibreChannel)),
        checks(
            CoreV1.ISCSIVolumeSource.self,
            .rule { (source: CoreV1.ISCSIVolumeSource, errors) in
                let needsSecret = source.chapAuthDiscovery || source.chapAuthSession
                iscsi(
                    source.targetPortal, source.iqn, source.lun, source.initiatorName,
                    lacksSecret: needsSecret && source.secretRef == nil, &errors)
            }),
        checks(
            CoreV1.ISCSIPersistentVolumeSource.self,
            .rule { (source: CoreV1.ISCSIPersistentVolumeSource, errors) in
                let needsSecret = source.chapAuthDiscovery || source.chapAuthSession
                iscsi(
                    source.targetPortal, source.iqn, source.lun, source.initiatorName,
                    lacksSecret: needsSecret && source.secretRef == nil, &errors)
                if source.secretRef?.name == "" { errors.required("secretRef.name") }
            }),
    ]

    /// 0 stands for the whole disk, although the message excludes it.
    private static let partition = Check.within("partition", 0...255, Syntax.rangeProblem(1...255))

    @Sendable private static func flocker(
        _ source: CoreV1.FlockerVolumeSource, _ errors: inout ErrorCollector
    ) {
        switch (source.datasetName.isEmpty, source.datasetUUID.isEmpty) {
        case (true, true): errors.required(nil, "one of datasetName and datasetUUID is required")
        case (false, false):
            errors.invalid(nil, "resource", "datasetName and datasetUUID can not be specified simultaneously")
        default: break
        }
        if source.datasetName.contains("/") {
            errors.invalid("datasetName", source.datasetName, "must not contain '/'")
        }
    }

    @Sendable private static func quobyte(
        _ source: CoreV1.QuobyteVolumeSource, _ errors: inout ErrorCollector
    ) {
        let form = "must be a host:port pair or multiple pairs separated by commas"
        if source.registry.isEmpty { return errors.required("registry", form) }
        if source.tenant.utf8.count >= 65 {
            return errors.required("tenant", "must be a UUID and may not exceed a length of 64 characters")
        }
        for pair in source.registry.split(separator: ",", omittingEmptySubsequences: false)
        where !pair.contains(":") { errors.invalid("registry", source.registry, form) }
    }

    private static func flexOptions(_ options: [String: String], _ errors: inout ErrorCollector) {
        for key in options.keys.sorted(by: { $0.precedes($1) }) {
            let namespace = "." + (key.split(separator: "/").first ?? "").lowercased()
            if namespace.hasSuffix(".kubernetes.io") || namespace.hasSuffix(".k8s.io") {
                errors.invalid("options[\(key)]", key, "kubernetes.io and k8s.io namespaces are reserved")
            }
        }
    }

    @Sendable private static func azureDisk(
        _ source: CoreV1.AzureDiskVolumeSource, _ errors: inout ErrorCollector
    ) {
        guard let kind = source.kind else { return }
        if kind == "Managed", !source.diskURI.hasPrefix("/subscriptions/") {
            errors.notSupported(
                "diskURI", source.diskURI,
                [
                    "/subscriptions/{sub-id}/resourcegroups/"
                        + "{group-name}/providers/microsoft.compute/disks/{disk-id}"
                ])
        } else if kind != "Managed", !source.diskURI.hasPrefix("https://") {
            errors.notSupported(
                "diskURI", source.diskURI,
                ["https://{account-name}.blob.core.windows.net/{container-name}/{disk-name}.vhd"])
        }
    }

    @Sendable private static func fibreChannel(
        _ source: CoreV1.FCVolumeSource, _ errors: inout ErrorCollector
    ) {
        if source.targetWWNs.isEmpty, source.wwids.isEmpty {
            errors.required("targetWWNs", "must specify either targetWWNs or wwids, but not both")
        }
        if source.targetWWNs.isEmpty { return }
        if !source.wwids.isEmpty {
            errors.invalid(
                "targetWWNs", JSONValue(source.targetWWNs.value),
                "targetWWNs and wwids can not be specified simultaneously")
        }
        if source.lun == nil { errors.required("lun", "lun is required if targetWWNs is specified") }
        errors.within(0...255, "lun", source.lun)
    }

    // MARK: iSCSI

    private static func iscsi(
        _ portal: String, _ target: String, _ unit: Int, _ initiator: String?, lacksSecret: Bool,
        _ errors: inout ErrorCollector
    ) {
        if portal.isEmpty { errors.required("targetPortal") }
        if target.isEmpty { errors.required("iqn") } else { nodeName("iqn", target, &errors) }
        errors.within(0...255, "lun", unit)
        if lacksSecret { errors.required("secretRef") }
        if let initiator { nodeName("initiatorname", initiator, &errors) }
    }

    /// `iqn.2020-01.com.example:disk`, `eui.` with 16 digits or `naa.` with 32.
    private static func nodeName(_ field: String, _ name: String, _ errors: inout ErrorCollector) {
        let isValid: Bool
        switch name.prefix(3) {
        case "iqn": isValid = isQualifiedName(name)
        case "eui": isValid = isDigits(name, count: 16)
        case "naa": isValid = isDigits(name, count: 32)
        default:
            return errors.invalid(field, name, "must be valid format starting with iqn, eui, or naa")
        }
        if !isValid { errors.invalid(field, name, "must be valid format") }
    }

    private static func isDigits(_ name: String, count: Int) -> Bool {
        let digits = name.utf8.dropFirst(4)
        return digits.count == count && digits.allSatisfy(Syntax.isAlphanumeric)
    }

    private static func isQualifiedName(_ name: String) -> Bool {
        let parts = name.split(separator: ":", maxSplits: 1, omittingEmptySubsequences: false)
        let head = Array(parts[0].utf8)
        guard parts.count == 2, !parts[1].isEmpty, head.count > 12, head[3] == UInt8(ascii: "."),
            head[8] == UInt8(ascii: "-"), head[11] == UInt8(ascii: "."),
            (head[4..<8] + head[9..<11]).allSatisfy(Syntax.isDigit)
        else { return false }
        let authority = head[12...].allSatisfy { byte in
            Syntax.isAlphanumeric(byte) || byte == UInt8(ascii: "-") || byte == UInt8(ascii: ".")
        }
        return authority && !parts[1].contains { $0.isWhitespace || ",;*&$|".contains($0) }
    }
}

extension Check {
    /// Checks an optional reference to a secret: its name, and its namespace if the type has one.
    fileprivate static let secretRef = Check.message(if: "secretRef") { message, errors in
        guard case .message(let reference)? = message["secretRef"] else { return }
        for name in ["name", "namespace"] where reference.type.field(name) != nil && reference[name] == nil {
            errors.required("secretRef.\(name)")
        }
    }
}
