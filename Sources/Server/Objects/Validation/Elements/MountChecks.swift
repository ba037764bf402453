internal import Kubernetes
internal import Wire

/// Checks of how containers use the pod's volumes.
enum MountChecks {
    static let mounts: Check = .when(
        .has("volumeMounts"),
        .message { tree, errors in
            // Ephemeral containers have the fields of other containers, with the same numbers.
            let container = CoreV1.Container(unchecked: tree)
            errors.pod.mountPaths = []
            let devices = container.volumeDevices
            errors.pod.deviceNames = Set(devices.map(\.name))
            errors.pod.devicePaths = TextSet(devices.map(\.devicePath))
            errors.pod.isPrivileged = container.securityContext?.privileged == true
        },
        // Kubernetes reports the errors after the first rule's at the list.
        .inside(
            "volumeMounts", .rule(mount), subPath("subPath"), subPath("subPathExpr"),
            .rule(
                { (mount: CoreV1.VolumeMount, errors) in errors.atList { propagation(of: mount, &$0) } },
                if: "mountPropagation", "recursiveReadOnly")))

    private static func subPath(_ name: String) -> Check {
        .text(name) { path, errors in errors.atList { $0.descending(name, path) } }
    }

    @Sendable private static func mount(_ mount: CoreV1.VolumeMount, _ errors: inout ErrorCollector) {
        let (name, path) = (mount.name, mount.mountPath)
        if name.isEmpty { errors.required("name") }
        if errors.pod.volumes[name] == nil { errors.notFound("name", name) }
        if path.isEmpty { errors.required("mountPath") }
        if !errors.pod.mountPaths.insert(path).inserted { errors.invalid("mountPath", path, "must be unique") }
        if errors.pod.deviceNames.contains(name) {
            errors.invalid("name", name, "must not already exist in volumeDevices")
        }
        if errors.pod.devicePaths.contains(path) {
            errors.invalid("mountPath", path, "must not already exist as a path in volumeDevices")
        }
        if !mount.subPathExpr.isEmpty, !mount.subPath.isEmpty {
            errors.invalid(
                "subPathExpr", mount.subPathExpr,
                "subPathExpr and subPath are mutually exclusive")
        }
    }

    private static func propagation(of mount: CoreV1.VolumeMount, _ errors: inout ErrorCollector) {
        let propagation = mount.mountPropagation
        if let propagation {
            errors.oneOf(["Bidirectional", "HostToContainer", "None"], "mountPropagation", propagation)
            if propagation == "Bidirectional", !errors.pod.isPrivileged {
                errors.forbidden(
                    "mountPropagation",
                    "Bidirectional mount propagation is available only to privileged containers")
            }
        }
        switch mount.recursiveReadOnly {
        case nil, "Disabled"?: break
        case "Enabled"?, "IfPossible"?:
            if !mount.readOnly {
                errors.forbidden("recursiveReadOnly", "may only be specified when readOnly is true")
            }
            if let propagation, propagation != "None" {
                errors.forbidden(
                    "recursiveReadOnly",
                    "may only be specified when mountPropagation is None or not specified")
            }
        case let other?: errors.notSupported("recursiveReadOnly", other, ["Disabled", "Enabled", "IfPossible"])
        }
    }

    // MARK: Block devices

    static let devices = Check.message(if: "volumeDevices") { container, errors in
        let mounts: [CoreV1.VolumeMount] = container.views(ContainerField.volumeMounts)
        let devices: [CoreV1.VolumeDevice] = container.views(ContainerField.volumeDevices)
        var (names, paths) = (Set<String>(), TextSet())
        let mounted = (names: Set(mounts.map(\.name)), paths: TextSet(mounts.map(\.mountPath)))
        errors.each("volumeDevices", of: devices) { device($1, mounted, &names, &paths, &$0) }
    }

    private static func device(
        _ device: CoreV1.VolumeDevice, _ mounts: (names: Set<String>, paths: TextSet), _ names: inout Set<String>,
        _ paths: inout TextSet, _ errors: inout ErrorCollector
    ) {
        let (name, path) = (device.name, device.devicePath)
        if name.isEmpty { errors.required("name") }
        if !name.isEmpty, !names.insert(name).inserted { errors.invalid("name", name, "must be unique") }
        switch errors.pod.volumes[name] {
        case true?: break
        case false?:
            errors.invalid(
                "name", name,
                "can only use volume source type of PersistentVolumeClaim or "
                    + "Ephemeral for block mode")
        case nil: errors.notFound("name", name)
        }
        if path.isEmpty { errors.required("devicePath") }
        if paths.contains(path) { errors.invalid("devicePath", path, "must be unique") }
        if path.split(separator: "/").contains("..") {
            errors.invalid("devicePath", path, "can not contain backsteps ('..')")
        } else {
            paths.insert(path)
        }
        if mounts.names.contains(name) {
            errors.invalid("name", name, "must not already exist in volumeMounts")
        }
        if mounts.paths.contains(path) {
            errors.invalid("devicePath", path, "must not already exist as a path in volumeMounts")
        }
    }
}
