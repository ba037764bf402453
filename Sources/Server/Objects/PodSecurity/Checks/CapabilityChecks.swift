internal import Kubernetes

/// Which capabilities containers may add, and must drop.
enum CapabilityChecks {
    private static let harmless: Set = [
        "AUDIT_WRITE", "CHOWN", "DAC_OVERRIDE", "FOWNER", "FSETID", "KILL", "MKNOD", "NET_BIND_SERVICE", "SETFCAP",
        "SETGID", "SETPCAP", "SETUID", "SYS_CHROOT",
    ]

    static let baseline: SecurityCheck.Run = { pod in
        additions(pod, except: harmless).map { Violation("non-default capabilities", $0.detail, at: $0.place) }
    }

    static let restricted: SecurityCheck.Run = { pod in
        var details: [String] = []
        let keeping = pod.names { $0.context?.capabilities?.drop.contains("ALL") != true }
        if !keeping.isEmpty {
            details.append(#"\#(keeping.asContainers) must set securityContext.capabilities.drop=["ALL"]"#)
        }
        var place: Violation.Place = .container(keeping.first, "securityContext.capabilities.drop")
        if let added = additions(pod, except: ["NET_BIND_SERVICE"]) {
            details.append(added.detail)
            if keeping.isEmpty { place = added.place }
        }
        return details.isEmpty
            ? nil : Violation("unrestricted capabilities", details.joined(separator: "; "), at: place)
    }

    private static func additions(_ pod: CheckedPod, except allowed: Set<String>) -> (
        detail: String, place: Violation.Place
    )? {
        let added = { (container: CheckedContainer) in
            (container.context?.capabilities?.add ?? []).filter { !allowed.contains($0) }
        }
        let bad = pod.names { !added($0).isEmpty }
        if bad.isEmpty { return nil }
        let detail =
            "\(bad.asContainers) must not include \(pod.containers.flatMap(added).distinct.inQuotes) "
            + "in securityContext.capabilities.add"
        return (detail, .container(bad.first, "securityContext.capabilities.add"))
    }
}
