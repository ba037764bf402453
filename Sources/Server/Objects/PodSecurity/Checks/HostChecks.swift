internal import Kubernetes

/// What a pod may share with its node.
enum HostChecks {
    static let namespaces: SecurityCheck.Run = { pod in
        let shared = [
            ("hostNetwork", pod.spec.hostNetwork), ("hostPID", pod.spec.hostPID), ("hostIPC", pod.spec.hostIPC),
        ].filter(\.1).map(\.0)
        return shared.isEmpty
            ? nil
            : Violation("host namespaces", shared.map { "\($0)=true" }.joined(separator: ", "), at: .spec(shared[0]))
    }

    static let ports: SecurityCheck.Run = { pod in
        let bad = pod.names { $0.ports.contains { $0.hostPort != 0 } }
        if bad.isEmpty { return nil }
        let index = pod.containers.first { $0.name == bad.first }?.ports.firstIndex { $0.hostPort != 0 }
        let ports = pod.containers.flatMap(\.ports).map(\.hostPort).filter { $0 != 0 }.map { String($0) }.distinct
        return Violation(
            "hostPort",
            "\(bad.asContainers) \(bad.count == 1 ? "uses" : "use") \(ports.count == 1 ? "hostPort" : "hostPorts") "
                + ports.joined(separator: ", "), at: .container(bad.first, "ports[\(index ?? 0)].hostPort"))
    }

    /// Probes and lifecycle hooks that the kubelet would send to another host.
    static let probes: SecurityCheck.Run = { pod in
        let offending = pod.names { !hosts($0).isEmpty }
        if offending.isEmpty { return nil }
        let bad = offending.distinct
        let found = pod.containers.flatMap(hosts)
        let named = found.map(\.host).distinct
        return Violation(
            "probe or lifecycle host",
            "\(bad.asContainers) \(bad.count == 1 ? "uses" : "use") "
                + "probe or lifecycle \(named.count == 1 ? "host" : "hosts") \(named.inQuotes)",
            at: .container(offending.first, found[0].field))
    }

    private static let probeNames: [String] = ["livenessProbe", "readinessProbe", "startupProbe"]

    private static func hosts(_ container: CheckedContainer) -> [(host: String, field: String)] {
        var found: [(host: String, field: String)] = []
        func add(_ handler: String, _ http: CoreV1.HTTPGetAction?, _ tcp: CoreV1.TCPSocketAction?) {
            if let host = http?.host, !host.isEmpty { found.append((host, "\(handler).httpGet.host")) }
            if let host = tcp?.host, !host.isEmpty { found.append((host, "\(handler).tcpSocket.host")) }
        }
        for (name, probe) in zip(probeNames, container.probes) {
            add(name, probe?.handler.httpGet, probe?.handler.tcpSocket)
        }
        if let hook = container.lifecycle?.postStart { add("lifecycle.postStart", hook.httpGet, hook.tcpSocket) }
        if let hook = container.lifecycle?.preStop { add("lifecycle.preStop", hook.httpGet, hook.tcpSocket) }
        return found
    }

    static let windowsProcesses: SecurityCheck.Run = { pod in
        let bad = pod.names { $0.context?.windowsOptions?.hostProcess == true }
        return setters(pod: pod.spec.securityContext?.windowsOptions?.hostProcess == true, bad).map {
            Violation(
                "hostProcess", "\($0) must not set securityContext.windowsOptions.hostProcess=true",
                at: .container(bad.first, "securityContext.windowsOptions.hostProcess"))
        }
    }
}
