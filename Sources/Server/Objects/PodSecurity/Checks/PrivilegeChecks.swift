internal import Kubernetes

/// How far containers may leave their isolation.
enum PrivilegeChecks {
    static let privileged: SecurityCheck.Run = { pod in
        let bad = pod.names { $0.context?.privileged == true }
        if bad.isEmpty { return nil }
        return Violation(
            "privileged", "\(bad.asContainers) must not set securityContext.privileged=true",
            at: .container(bad.first, "securityContext.privileged"))
    }

    static let escalation: SecurityCheck.Run = { pod in
        let bad = pod.names { $0.context?.allowPrivilegeEscalation != false }
        if bad.isEmpty { return nil }
        return Violation(
            "allowPrivilegeEscalation != false",
            "\(bad.asContainers) must set securityContext.allowPrivilegeEscalation=false",
            at: .container(bad.first, "securityContext.allowPrivilegeEscalation"))
    }

    static let procMount: SecurityCheck.Run = { pod in
        let mount = { (container: CheckedContainer) in
            container.context?.procMount.flatMap { $0 == "Default" ? nil : $0 }
        }
        let bad = pod.names { mount($0) != nil }
        if bad.isEmpty { return nil }
        return Violation(
            "procMount",
            "\(bad.asContainers) must not set securityContext.procMount to "
                + pod.containers.compactMap(mount).distinct.inQuotes,
            at: .container(bad.first, "securityContext.procMount"))
    }
}
