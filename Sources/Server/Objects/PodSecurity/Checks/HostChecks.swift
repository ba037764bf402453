internal import Kubernetes

/// What a pod may share with its node.
enum HostChecks {
    static let namespaces: SecurityCheck.Run = { pod in
        let shared = [
            ("hostNetwork", pod.spec.hostNetwork), ("hostPID", pod.spec.hostPID), ("hostIPC", pod.spec.hostIPC),
        ].filter(\.1).map { "\($0.0)=true" }
        return shared.isEmpty ? nil : Violation("host namespaces", shared.joined(separator: ", "))
    }

    static let ports: SecurityCheck.Run = { pod in
        let bad = pod.names { $0.ports.contains { $0.hostPort != 0 } }
        if bad.isEmpty { return nil }
        let ports = pod.containers.flatMap(\.ports).map(\.hostPort).filter { $0 != 0 }.map { String($0) }.distinct
        return Violation(
            "hostPort",
            "\(bad.asContainers) \(bad.count == 1 ? "uses" : "use") \(ports.count == 1 ? "hostPort" : "hostPorts") "
                + ports.joined(separator: ", "))
    }

    /// Probes and lifecycle hooks that the kubelet would send to another host.
    static let probes: SecurityCheck.Run = { pod in
        let bad = pod.names { !hosts($0).isEmpty }.distinct
        if bad.isEmpty { return nil }
        let named = pod.containers.flatMap(hosts).distinct
        return Violation(
            "probe or lifecycle host",
            "\(bad.asContainers) \(bad.count == 1 ? "uses" : "use") "
                + "probe or lifecycle \(named.count == 1 ? "host" : "hosts") \(named.inQuotes)")
    }

    private static func hosts(_ container: CheckedContainer) -> [String] {
        let hooks = [container.lifecycle?.postStart, container.lifecycle?.preStop].compactMap { $0 }
        let hosts =
            container.probes.flatMap { [$0.handler.httpGet?.host, $0.handler.tcpSocket?.host] }
            + hooks.flatMap { [$0.httpGet?.host, $0.tcpSocket?.host] }
        return hosts.compactMap { $0 }.filter { !$0.isEmpty }
    }

    static let windowsProcesses: SecurityCheck.Run = { pod in
        let bad = pod.names { $0.context?.windowsOptions?.hostProcess == true }
        return setters(pod: pod.spec.securityContext?.windowsOptions?.hostProcess == true, bad).map {
            Violation("hostProcess", "\($0) must not set securityContext.windowsOptions.hostProcess=true")
        }
    }
}
