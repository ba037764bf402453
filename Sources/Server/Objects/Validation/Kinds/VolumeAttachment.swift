internal import Kubernetes
internal import Wire

enum VolumeAttachmentRules {
    static let kinds = [
        KindRules(StorageV1.VolumeAttachment.self) { attachment in
            attachment.traits = [.updateNamesVersion, .deletionReturnsObject]
            attachment.checks = [
                checks(StorageV1.VolumeAttachment.self, .each("spec", "status")),
                checks(
                    StorageV1.VolumeAttachmentSpec.self, .driver("attacher"), .rule(source),
                    .rule { (spec: StorageV1.VolumeAttachmentSpec, errors) in
                        errors.invalid("nodeName", spec.nodeName, Syntax.dnsSubdomain(spec.nodeName))
                    }),
                checks(StorageV1.VolumeAttachmentStatus.self, .rule(metadata), .each("attachError", "detachError")),
                checks(
                    StorageV1.VolumeError.self,
                    .rule { (error: StorageV1.VolumeError, errors) in
                        if error.message.wireCount > 1024 { errors.tooLong("message", bytesMax: metadataBytesMax) }
                        errors.within(0...Int(Int32.max), "errorCode", error.errorCode)
                    }),
            ]
            attachment.immutableFields = ["spec"]
            attachment.metadataKeptByStatus = MetaV1.ObjectMeta.writtenFields
            attachment.checksStatus = true
        }
    ]

    private static let metadataBytesMax = 256 * 1024

    @Sendable private static func metadata(
        _ status: StorageV1.VolumeAttachmentStatus, _ errors: inout ErrorCollector
    ) {
        let byteCount = status.attachmentMetadata.reduce(0) { $0 + $1.key.utf8.count + $1.value.utf8.count }
        if byteCount > metadataBytesMax { errors.tooLong("attachmentMetadata", bytesMax: metadataBytesMax) }
    }

    @Sendable private static func source(
        _ spec: StorageV1.VolumeAttachmentSpec, _ errors: inout ErrorCollector
    ) {
        let detail = "must specify exactly one of inlineVolumeSpec and persistentVolumeName"
        errors.at("source") { errors in
            switch (spec.source.persistentVolumeName, spec.source.inlineVolumeSpec) {
            case (nil, nil): errors.required(nil, detail)
            case (.some, .some): errors.forbidden(nil, detail)
            case (let name?, nil):
                if name.isEmpty {
                    errors.required("persistentVolumeName", "must specify non empty persistentVolumeName")
                } else {
                    errors.invalid("persistentVolumeName", name, Syntax.dnsSubdomain(name))
                }
            case (nil, let inline?): errors.at("inlineVolumeSpec") { self.inline(inline, &$0) }
            }
        }
    }

    /// A volume that has no object of its own: a driver's, without what binds objects.
    private static func inline(_ spec: CoreV1.PersistentVolumeSpec, _ errors: inout ErrorCollector) {
        let detail = "may not be specified in the context of inline volumes"
        for (name, isGiven) in [
            ("claimRef", spec.claimRef != nil), ("capacity", !spec.capacity.isEmpty),
            ("nodeAffinity", spec.nodeAffinity != nil), ("storageClassName", !spec.storageClassName.isEmpty),
        ] where isGiven { errors.forbidden(name, detail) }
        if spec.persistentVolumeSource.csi == nil {
            errors.required("csi", "has to be specified in the context of inline volumes")
        }
        if spec.accessModes.isEmpty { errors.required("accessModes") }
        PersistentVolumeRules.modes(spec.accessModes, &errors)
        if !["", "Retain"].contains(spec.persistentVolumeReclaimPolicy) {
            errors.forbidden(
                "persistentVolumeReclaimPolicy",
                "may only be Retain in the context of inline volumes")
        }
        ObjectRules.check(spec.persistentVolumeSource.tree, &errors)
        if let mode = spec.volumeMode, mode != "Filesystem" {
            errors.forbidden(
                "volumeMode",
                "may not specify volumeMode other than Filesystem in the context of inline volumes")
        }
    }
}
