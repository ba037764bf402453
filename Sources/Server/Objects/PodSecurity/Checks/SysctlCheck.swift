internal import Kubernetes

/// Which kernel parameters pods may set.
enum SysctlCheck {
    /// The harmless ones, each with the version that added it.
    private static let allowed = [
        "kernel.shm_rmid_forced": 0, "net.ipv4.ip_local_port_range": 0, "net.ipv4.tcp_syncookies": 0,
        "net.ipv4.ping_group_range": 0, "net.ipv4.ip_unprivileged_port_start": 0,
        "net.ipv4.ip_local_reserved_ports": 27,
        "net.ipv4.tcp_keepalive_time": 29, "net.ipv4.tcp_fin_timeout": 29, "net.ipv4.tcp_keepalive_intvl": 29,
        "net.ipv4.tcp_keepalive_probes": 29,
        "net.ipv4.tcp_rmem": 32, "net.ipv4.tcp_wmem": 32,
    ]

    static func run(until minor: Int) -> SecurityCheck.Run {
        { pod in
            let names = (pod.spec.securityContext?.sysctls ?? []).map(\.name)
            let bad = names.filter { (allowed[$0] ?? .max) > minor }
            return bad.isEmpty
                ? nil
                : Violation("forbidden sysctls", bad.joined(separator: ", "), at: .spec("securityContext.sysctls"))
        }
    }
}
