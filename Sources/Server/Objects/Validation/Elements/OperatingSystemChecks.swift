internal import Kubernetes
internal import Wire

/// Checks of fields that are specific to one operating system.
enum OperatingSystemChecks {
    static let tables: [TypeChecks] = [checks(CoreV1.WindowsSecurityContextOptions.self, .rule(options))]

    @Sendable static func check(_ spec: CoreV1.PodSpec, _ errors: inout ErrorCollector) {
        hostProcess(spec, &errors)
        guard let name = spec.os?.name else { return }
        switch name {
        case "": errors.required("os.name")
        case "linux": linux(spec, &errors)
        case "windows": windows(spec, &errors)
        default: errors.notSupported("os", name, ["linux", "windows"])
        }
    }

    private static func linux(_ spec: CoreV1.PodSpec, _ errors: inout ErrorCollector) {
        let detail = "windows options cannot be set for a linux pod"
        if spec.securityContext?.windowsOptions != nil {
            errors.forbidden("securityContext.windowsOptions", detail)
        }
        errors.eachContainer(of: spec, where: ContainerField.securityContext) { errors, container in
            if container.securityContext?.windowsOptions != nil {
                errors.forbidden("securityContext.windowsOptions", detail)
            }
        }
    }

    private static let ofPods = [
        "appArmorProfile", "seLinuxOptions", "seccompProfile", "fsGroup", "fsGroupChangePolicy", "sysctls",
        "runAsUser", "runAsGroup", "supplementalGroups", "supplementalGroupsPolicy", "seLinuxChangePolicy",
    ]
    private static let ofContainers = [
        "appArmorProfile", "seLinuxOptions", "seccompProfile", "capabilities", "readOnlyRootFilesystem",
        "privileged", "allowPrivilegeEscalation", "procMount", "runAsUser", "runAsGroup",
    ]

    private static func windows(_ spec: CoreV1.PodSpec, _ errors: inout ErrorCollector) {
        let detail = "cannot be set for a windows pod"
        for name in ["hostUsers", "hostPID", "hostIPC", "shareProcessNamespace"]
        where spec.tree[name] != nil { errors.forbidden(name, detail) }
        if let context = spec.securityContext {
            for name in ofPods where context.tree[name] != nil {
                errors.forbidden("securityContext.\(name)", detail)
            }
        }
        errors.eachContainer(of: spec, where: ContainerField.securityContext) { errors, container in
            guard let context = container.securityContext else { return }
            for name in ofContainers where context.tree[name] != nil {
                errors.forbidden("securityContext.\(name)", detail)
            }
        }
    }

    // MARK: Windows host process containers

    private static func hostProcess(_ spec: CoreV1.PodSpec, _ errors: inout ErrorCollector) {
        let ofPod = spec.securityContext?.windowsOptions?.hostProcess
        var ofHost = 0
        var count = 0
        errors.eachContainer(of: spec, where: ContainerField.securityContext) { errors, container in
            guard let ofContainer = container.securityContext?.windowsOptions?.hostProcess else { return }
            if let ofPod, ofPod != ofContainer {
                errors.invalid(
                    "securityContext.windowsOptions.hostProcess", ofContainer,
                    "pod hostProcess value must be identical if both are specified, was \(ofPod)")
            }
            count += 1
            if ofContainer { ofHost += 1 }
        }
        if ofHost == 0, ofPod != true { return }
        let all = spec.containers.count + spec.initContainers.count + spec.ephemeralContainers.count
        if ofPod == true { ofHost += all - count }
        if ofHost == 0 { return }
        if ofHost < all {
            errors.invalid(
                nil, "",
                "If pod contains any hostProcess containers then all containers must be "
                    + "HostProcess containers")
        }
        if !spec.hostNetwork {
            errors.invalid(
                "hostNetwork", false,
                "hostNetwork must be true if pod contains any hostProcess containers")
        }
        if !errors.context.optionalAPIs.allowsPrivileged {
            errors.forbidden(nil, "hostProcess containers are disallowed by cluster policy")
        }
    }

    private static let specificationBytesMax = 64 * 1024
    private static let (domainBytesMax, userBytesMax) = (255, 104)

    @Sendable private static func options(
        _ options: CoreV1.WindowsSecurityContextOptions, _ errors: inout ErrorCollector
    ) {
        if let name = options.gmsaCredentialSpecName {
            errors.invalid("gmsaCredentialSpecName", name, Syntax.dnsSubdomain(name))
        }
        if let specification = options.gmsaCredentialSpec {
            if specification.isEmpty {
                errors.invalid("gmsaCredentialSpec", specification, "gmsaCredentialSpec cannot be an empty string")
            } else if specification.utf8.count > specificationBytesMax {
                errors.invalid("gmsaCredentialSpec", specification, "gmsaCredentialSpec size must be under 64 KiB")
            }
        }
        if let name = options.runAsUserName { errors.invalid("runAsUserName", name, problems(ofUser: name)) }
    }

    /// Checks `user` or `DOMAIN\user`.
    private static func problems(ofUser name: String) -> [String] {
        if name.isEmpty { return ["runAsUserName cannot be an empty string"] }
        if name.utf8.contains(where: { $0 < 0x20 || $0 == 0x7F }) {
            return ["runAsUserName cannot contain control characters"]
        }
        let parts = name.split(separator: "\\", omittingEmptySubsequences: false)
        if parts.count > 2 { return ["runAsUserName cannot contain more than one backslash"] }
        var problems: [String] = []
        if parts.count == 2 {
            if parts[0].utf8.count > domainBytesMax {
                problems.append("runAsUserName's Domain length must be under 256 characters")
            }
            if !isNetBIOS(parts[0]), !Syntax.isSubdomain(parts[0].lowercased()) {
                problems.append("runAsUserName's Domain doesn't match the NetBios nor the DNS format")
            }
        }
        let user = parts[parts.count - 1]
        if user.isEmpty {
            problems.append("runAsUserName's User cannot be empty")
        } else if user.utf8.count > userBytesMax {
            problems.append("runAsUserName's User length must not be longer than \(userBytesMax) characters")
        }
        if !user.isEmpty, user.allSatisfy({ $0 == "." || $0 == " " }) {
            problems.append("runAsUserName's User cannot contain only periods or spaces")
        }
        if user.contains(where: { #""/\:;|=,+*?<>@[]"#.contains($0) }) {
            problems.append(
                "runAsUserName's User cannot contain the following characters: "
                    + #""/\:;|=,+*?<>@[]"#)
        }
        return problems
    }

    private static func isNetBIOS(_ domain: Substring) -> Bool {
        (1...15).contains(domain.utf8.count) && domain.first != "."
            && !domain.contains { #"\/:*?"<>|"#.contains($0) }
    }
}
