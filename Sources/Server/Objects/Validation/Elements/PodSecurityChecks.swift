internal import Kubernetes
internal import Wire

/// Checks of the security contexts of pods and containers.
enum PodSecurityChecks {
    static let tables: [TypeChecks] = [
        checks(
            CoreV1.PodSecurityContext.self,
            .within("fsGroup", ids), .within("runAsUser", ids), .within("runAsGroup", ids),
            .field("supplementalGroups") { (groups: [Int], errors) in
                errors.each("supplementalGroups", of: groups) { $0.within(ids, nil, $1) }
            },
            .oneOf("fsGroupChangePolicy", "Always", "OnRootMismatch"),
            .each("seccompProfile", "windowsOptions", "appArmorProfile"),
            .oneOf("supplementalGroupsPolicy", "Merge", "Strict"),
            .when(.isSet("seLinuxChangePolicy"), .rule(changePolicy))),
        checks(
            CoreV1.SecurityContext.self, .rule(privileged, if: "privileged"), .within("runAsUser", ids),
            .within("runAsGroup", ids),
            .oneOf("procMount", "Default", "Unmasked"), .when(.equals("procMount", "Unmasked"), .rule(procMount)),
            .each("seccompProfile"),
            .rule(escalation, if: "privileged", "capabilities.add"), .each("windowsOptions", "appArmorProfile")),
        checks(CoreV1.SeccompProfile.self, .rule(seccomp)),
        checks(CoreV1.AppArmorProfile.self, .rule(appArmor)),
    ]

    private static let ids = 0...Int(Int32.max)

    @Sendable private static func changePolicy(_ context: CoreV1.PodSecurityContext, _ errors: inout ErrorCollector) {
        guard let policy = context.seLinuxChangePolicy else { return }
        guard policy == "MountOption" else { return errors.oneOf(["Recursive"], "seLinuxChangePolicy", policy) }
        errors.without(.seLinuxMount) { $0.notSupported("seLinuxChangePolicy", policy, ["Recursive"]) }
    }

    @Sendable private static func privileged(_ context: CoreV1.SecurityContext, _ errors: inout ErrorCollector) {
        if !errors.context.optionalAPIs.allowsPrivileged, context.privileged == true {
            errors.forbidden("privileged", "disallowed by cluster policy")
        }
    }

    @Sendable private static func procMount(
        _ context: CoreV1.SecurityContext, _ errors: inout ErrorCollector
    ) {
        if errors.pod.hasHostUsers {
            errors.invalid("procMount", "Unmasked", "`hostUsers` must be false to use `Unmasked`")
        }
    }

    @Sendable private static func escalation(
        _ context: CoreV1.SecurityContext, _ errors: inout ErrorCollector
    ) {
        guard context.allowPrivilegeEscalation == false else { return }
        if context.privileged == true {
            errors.invalid(
                nil, InternalValue(context),
                "cannot set `allowPrivilegeEscalation` to false and `privileged` to true")
        }
        for capability in context.capabilities?.add ?? [] where capability == "CAP_SYS_ADMIN" {
            errors.invalid(
                nil, InternalValue(context),
                "cannot set `allowPrivilegeEscalation` to false and `capabilities.Add` CAP_SYS_ADMIN")
        }
    }

    // MARK: Profiles

    @Sendable private static func seccomp(
        _ profile: CoreV1.SeccompProfile, _ errors: inout ErrorCollector
    ) {
        let types = ["Localhost", "RuntimeDefault", "Unconfined"]
        if profile.type.isEmpty {
            errors.required("type", "type is required when seccompProfile is set")
        } else {
            errors.oneOf(types, "type", profile.type)
        }
        switch (profile.type == "Localhost", profile.localhostProfile) {
        case (true, nil):
            errors.required("localhostProfile", "must be set when seccomp type is Localhost")
        case (true, let path?): errors.descending("localhostProfile", path)
        case (false, .some):
            errors.invalid(
                "localhostProfile", InternalValue(profile),
                "can only be set when seccomp type is Localhost")
        case (false, nil): break
        }
    }

    private static let profileBytesMax = 4095

    @Sendable private static func appArmor(
        _ profile: CoreV1.AppArmorProfile, _ errors: inout ErrorCollector
    ) {
        switch profile.type {
        case "Localhost":
            guard let name = profile.localhostProfile, !name.isEmpty else {
                return errors.required("localhostProfile", "must be set when AppArmor type is Localhost")
            }
            if name.first?.isWhitespace == true || name.last?.isWhitespace == true {
                errors.invalid("localhostProfile", name, "must not be padded with whitespace")
            }
            if name.utf8.count > profileBytesMax { errors.tooLong("localhostProfile", bytesMax: profileBytesMax) }
        case "RuntimeDefault", "Unconfined":
            if let name = profile.localhostProfile {
                errors.invalid("localhostProfile", name, "can only be set when AppArmor type is Localhost")
            }
        case "": errors.required("type", "type is required when appArmorProfile is set")
        default: errors.notSupported("type", profile.type, ["Localhost", "RuntimeDefault", "Unconfined"])
        }
    }

    // MARK: Host namespaces

    @Sendable static func host(_ spec: CoreV1.PodSpec, _ errors: inout ErrorCollector) {
        if spec.shareProcessNamespace == true, spec.hostPID {
            errors.invalid(
                "securityContext.shareProcessNamespace", true,
                "ShareProcessNamespace and HostPID cannot both be enabled")
        }
        if let context = spec.securityContext, !context.sysctls.isEmpty {
            errors.at("securityContext") { sysctls(context.sysctls, of: spec, &$0) }
        }
        guard !errors.pod.hasHostUsers else { return }
        let detail = "when `hostUsers` is false"
        if spec.hostNetwork { errors.without(.hostNetworkInUserNamespace) { $0.forbidden("hostNetwork", detail) } }
        for (name, isShared) in [("HostPID", spec.hostPID), ("HostIPC", spec.hostIPC)] where isShared {
            errors.forbidden(name, detail)
        }
        errors.eachContainer(of: spec, where: ContainerField.volumeDevices) { errors, _ in
            errors.forbidden("volumeDevices", detail)
        }
    }

    private static let nameBytesMax = 253

    private static func sysctls(
        _ sysctls: [CoreV1.Sysctl], of spec: CoreV1.PodSpec, _ errors: inout ErrorCollector
    ) {
        var names: Set<String> = []
        errors.each("sysctls", of: sysctls) { errors, sysctl in
            let name = sysctl.name
            if name.isEmpty {
                errors.required("name")
            } else if !isKernelName(name) {
                errors.invalid(
                    "name", name,
                    "must have at most \(nameBytesMax) characters and match regex "
                        + #"^([a-z0-9]([-_a-z0-9]*[a-z0-9])?[\./])*[a-z0-9]([-_a-z0-9]*[a-z0-9])?$"#)
            } else if !names.insert(name).inserted {
                errors.duplicate("name", name)
            }
            // The name may have either separator.
            let key = name.replacing("/", with: ".")
            if spec.hostNetwork, key.hasPrefix("net.") {
                errors.invalid("name", name, "may not be specified when 'hostNetwork' is true")
            } else if spec.hostIPC, isOfIPC(key) {
                errors.invalid("name", name, "may not be specified when 'hostIPC' is true")
            }
        }
    }

    private static func isKernelName(_ name: String) -> Bool {
        name.utf8.count <= nameBytesMax
            && name.split(omittingEmptySubsequences: false, whereSeparator: { $0 == "." || $0 == "/" })
                .allSatisfy { segment in
                    func isPlain(_ byte: UInt8) -> Bool {
                        Syntax.isDigit(byte) || (UInt8(ascii: "a")...UInt8(ascii: "z")).contains(byte)
                    }
                    guard let first = segment.utf8.first, let last = segment.utf8.last else { return false }
                    return isPlain(first) && isPlain(last)
                        && segment.utf8.allSatisfy { byte in
                            isPlain(byte) || byte == UInt8(ascii: "-") || byte == UInt8(ascii: "_")
                        }
                }
    }

    private static func isOfIPC(_ key: String) -> Bool {
        key == "kernel.sem" || ["kernel.shm", "kernel.msg", "fs.mqueue."].contains(where: key.hasPrefix)
    }
}
