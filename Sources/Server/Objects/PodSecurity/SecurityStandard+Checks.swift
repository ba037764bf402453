/// One check of the Pod Security Standards, in all its revisions.
struct SecurityCheck: Sendable {
    typealias Run = @Sendable (CheckedPod) -> Violation?

    struct Revision: Sendable {
        /// The minor version of Kubernetes from which on it applies.
        let since: Int
        let run: Run
    }

    let id: String
    /// The id of the baseline check that a restricted one replaces.
    var replaced: String?
    /// By version, ascending.
    let revisions: [Revision]

    init(_ id: String, replacing replaced: String? = nil, _ revisions: (Int, Run)...) {
        self.id = id
        self.replaced = replaced
        self.revisions = revisions.map { Revision(since: $0, run: $1) }
    }

    func revision(at minor: Int) -> Run? { revisions.last { $0.since <= minor }?.run }
}

extension SecurityStandard {
    // Both lists have the order of Kubernetes' messages.

    /// - Source: pod-security-admission/policy of v1.36, as are the texts.
    private static let baseline = [
        SecurityCheck("appArmorProfile", (0, ProfileChecks.appArmor)),
        SecurityCheck("capabilities_baseline", (0, CapabilityChecks.baseline)),
        SecurityCheck("hostNamespaces", (0, HostChecks.namespaces)),
        SecurityCheck("hostPathVolumes", (0, VolumeChecks.hostPaths)),
        SecurityCheck("hostPorts", (0, HostChecks.ports)),
        SecurityCheck("hostProbesAndHostLifecycle", (34, HostChecks.probes)),
        SecurityCheck("privileged", (0, PrivilegeChecks.privileged)),
        SecurityCheck(
            "procMount", (0, PrivilegeChecks.procMount),
            (35, { $0.hasOwnUsers ? nil : PrivilegeChecks.procMount($0) })),
        SecurityCheck(
            "seLinuxOptions", (0, SELinuxCheck.run(["container_t", "container_init_t", "container_kvm_t"])),
            (31, SELinuxCheck.run(["container_t", "container_init_t", "container_kvm_t", "container_engine_t"]))),
        SecurityCheck(
            "seccompProfile_baseline", (0, ProfileChecks.seccompAnnotations), (19, ProfileChecks.seccompIfSet)),
        SecurityCheck(
            "sysctls", (0, SysctlCheck.run(until: 0)), (27, SysctlCheck.run(until: 27)),
            (29, SysctlCheck.run(until: 29)), (32, SysctlCheck.run(until: 32))),
        SecurityCheck("windowsHostProcess", (0, HostChecks.windowsProcesses)),
    ]

    private static let restricted = [
        SecurityCheck(
            "allowPrivilegeEscalation", (8, PrivilegeChecks.escalation),
            (25, { $0.isWindows ? nil : PrivilegeChecks.escalation($0) })),
        SecurityCheck(
            "capabilities_restricted", replacing: "capabilities_baseline", (22, CapabilityChecks.restricted),
            (25, { $0.isWindows ? nil : CapabilityChecks.restricted($0) })),
        SecurityCheck("procMount_restricted", replacing: "procMount", (35, PrivilegeChecks.procMount)),
        SecurityCheck("restrictedVolumes", replacing: "hostPathVolumes", (0, VolumeChecks.restricted)),
        SecurityCheck(
            "runAsNonRoot", (0, UserChecks.nonRoot), (35, { $0.hasOwnUsers ? nil : UserChecks.nonRoot($0) })),
        SecurityCheck("runAsUser", (23, UserChecks.user), (35, { $0.hasOwnUsers ? nil : UserChecks.user($0) })),
        SecurityCheck(
            "seccompProfile_restricted", replacing: "seccompProfile_baseline", (19, ProfileChecks.seccomp),
            (25, { $0.isWindows ? nil : ProfileChecks.seccomp($0) })),
    ]

    /// Returns why a pod does not meet this standard; empty if it does.
    ///
    /// - Parameter latest: The minor version that `latest` stands for.
    package func violations(by pod: CheckedPod, latest: Int = .max) -> [Violation] {
        let minor = if case .minor(let minor) = version { min(minor, latest) } else { latest }
        let known = minor >= StandardVersion.newestMinor ? Self.newestChecks[level] : nil
        return (known ?? Self.checks(level, minor)).compactMap { $0(pod) }
    }

    private static let newestChecks: [SecurityLevel: [SecurityCheck.Run]] = [
        .baseline: checks(.baseline, .max), .restricted: checks(.restricted, .max),
    ]

    private static func checks(_ level: SecurityLevel, _ minor: Int) -> [SecurityCheck.Run] {
        switch level {
        case .privileged: return []
        case .baseline: return Self.baseline.compactMap { $0.revision(at: minor) }
        case .restricted:
            let own = Self.restricted.filter { $0.revision(at: minor) != nil }
            let replaced = Set(own.compactMap(\.replaced))
            return (Self.baseline.filter { !replaced.contains($0.id) } + own).compactMap { $0.revision(at: minor) }
        }
    }
}
