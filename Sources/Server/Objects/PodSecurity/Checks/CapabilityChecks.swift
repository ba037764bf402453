internal import Kubernetes

/// Which capabilities containers may add, and must drop.
enum CapabilityChecks {
    private static let harmless: Set = [
        "AUDIT_WRITE", "CHOWN", "DAC_OVERRIDE", "FOWNER", "FSETID", "KILL", "MKNOD", "NET_BIND_SERVICE", "SETFCAP",
        "SETGID", "SETPCAP", "SETUID", "SYS_CHROOT",
    ]

    static let baseline: SecurityCheck.Run = { pod in
        additions(pod, except: harmless).map { Violation("non-default capabilities", $0) }
    }

    static let restricted: SecurityCheck.Run = { pod in
        var details: [String] = []
        let keeping = pod.names { $0.context?.capabilities?.drop.contains("ALL") != true }
        if !keeping.isEmpty {
            details.append(#"\#(keeping.asContainers) must set securityContext.capabilities.drop=["ALL"]"#)
        }
        if let added = additions(pod, except: ["NET_BIND_SERVICE"]) { details.append(added) }
        return details.isEmpty ? nil : Violation("unrestricted capabilities", details.joined(separator: "; "))
    }

    private static func additions(_ pod: CheckedPod, except allowed: Set<String>) -> String? {
        let added = { (container: CheckedContainer) in
            (container.context?.capabilities?.add ?? []).filter { !allowed.contains($0) }
        }
        let bad = pod.names { !added($0).isEmpty }
        if bad.isEmpty { return nil }
        return "\(bad.asContainers) must not include \(pod.containers.flatMap(added).distinct.inQuotes) "
            + "in securityContext.capabilities.add"
    }
}
