import APIErrors
import Controllers
import Kubernetes
import Wire

/// What a kubelet checks before it accepts a pod, other than the pod's requests.
///
/// - Source: pkg/kubelet/lifecycle/predicate.go and pkg/kubelet/sysctl of Kubernetes v1.36.
struct AdmissionChecks {
    let pod: CoreV1.Pod

    static let systemLabel = "kubernetes.io/os"
    /// What a kubelet allows without `--allowed-unsafe-sysctls`.
    private static let safeSysctls: Set = [
        "kernel.shm_rmid_forced", "net.ipv4.ip_local_port_range", "net.ipv4.ip_local_reserved_ports",
        "net.ipv4.ip_unprivileged_port_start", "net.ipv4.ping_group_range", "net.ipv4.tcp_fin_timeout",
        "net.ipv4.tcp_keepalive_intvl", "net.ipv4.tcp_keepalive_probes", "net.ipv4.tcp_keepalive_time",
        "net.ipv4.tcp_rmem", "net.ipv4.tcp_syncookies", "net.ipv4.tcp_wmem",
    ]

    /// Whether the pod requires labels of its node.
    var selectsNodes: Bool { !pod.spec.nodeSelector.isEmpty || pod.spec.affinity?.nodeAffinity != nil }

    var hasHostPorts: Bool { !Self.hostPorts(of: pod).isEmpty }

    /// Finds what no scheduler checks.
    ///
    /// - Parameter system: The node's operating system.
    func problem(onSystem system: String) -> PodProblem? {
        for name in pod.spec.securityContext?.sysctls.map(\.name) ?? [] {
            // A name may have slashes instead of dots.
            let dotted = name.replacing("/", with: ".")
            if !Self.safeSysctls.contains(dotted) {
                return Self.rejection("SysctlForbidden", "forbidden sysctl: \(dotted.quoted) not allowlisted")
            }
        }
        if let wanted = pod.metadata.label(Self.systemLabel), wanted != system {
            return Self.rejection(
                "PodOSSelectorNodeLabelDoesNotMatch",
                "Failed to admit pod as the `\(Self.systemLabel)` label doesn't match node label")
        }
        guard let wanted = pod.spec.os?.name, wanted != system else { return nil }
        return Self.rejection("PodOSNotSupported", "Failed to admit pod as the OS field doesn't match node OS")
    }

    /// Checks the node selector and node affinity of a pod that has bypassed the scheduler.
    func problem(on node: CoreV1.Node) -> PodProblem? {
        guard !pod.spec.matchesLabels(of: node) else { return nil }
        return Self.rejection(
            "NodeAffinity", "Predicate NodeAffinity failed: node(s) didn't match Pod's node affinity/selector")
    }

    /// Checks the host ports of a pod that has bypassed the scheduler.
    ///
    /// - Parameter others: The pods that were admitted to the node before.
    func problem(beside others: [CoreV1.Pod]) -> PodProblem? {
        let wanted = Dictionary(grouping: Self.hostPorts(of: pod), by: \.hostPort)
        let isTaken = others.flatMap(Self.hostPorts).contains { used in
            let same = wanted[used.hostPort] ?? []
            return Budget.spend(steps: same.count) && same.contains { $0.conflicts(with: used) }
        }
        guard isTaken else { return nil }
        return Self.rejection(
            "NodePorts", "Predicate NodePorts failed: node(s) didn't have free ports for the requested pod ports")
    }

    private static func hostPorts(of pod: CoreV1.Pod) -> [CoreV1.ContainerPort] {
        (pod.spec.containers + pod.spec.initContainers.filter(\.isSidecar)).flatMap(\.ports).filter { $0.hostPort > 0 }
    }

    private static func rejection(_ reason: String, _ message: String) -> PodProblem {
        PodProblem(effect: .rejectsPod, reason: reason, message: message)
    }
}

extension CoreV1.ContainerPort {
    fileprivate func conflicts(with other: CoreV1.ContainerPort) -> Bool {
        let anyAddress = ["", "0.0.0.0"]
        return hostPort == other.hostPort && self.protocol == other.protocol
            && (hostIP == other.hostIP || anyAddress.contains(hostIP) || anyAddress.contains(other.hostIP))
    }
}
