internal import APIErrors
internal import Kubernetes

/// Which AppArmor and seccomp profiles pods may choose.
enum ProfileChecks {
    private static func isRestrictive(_ type: String) -> Bool { type == "RuntimeDefault" || type == "Localhost" }

    /// `key="value"`, as it stands in messages.
    private static func shown(_ annotation: (key: String, value: String)) -> String {
        "\(annotation.key)=\(annotation.value.quoted)"
    }

    static let appArmor: SecurityCheck.Run = { pod in
        let ofPod = pod.spec.securityContext?.appArmorProfile?.type
        let types = ([ofPod] + pod.containers.map(\.context?.appArmorProfile?.type)).compactMap { $0 }
        let containers = pod.names { $0.context?.appArmorProfile.map { !isRestrictive($0.type) } ?? false }
        let annotations = pod.annotations.filter { key, value in
            key.hasPrefix("container.apparmor.security.beta.kubernetes.io/")
                && !value.isEmpty && value != "runtime/default" && !value.hasPrefix("localhost/")
        }.map(shown).distinct
        var all = setters(pod: ofPod.map { !isRestrictive($0) } ?? false, containers).map { [$0] } ?? []
        if !annotations.isEmpty { all.append(annotations.count == 1 ? "annotation" : "annotations") }
        if all.isEmpty { return nil }
        let values = types.filter { !isRestrictive($0) }.distinct + annotations
        return Violation(
            "forbidden AppArmor \(values.count == 1 ? "profile" : "profiles")",
            "\(all.joined(separator: " and ")) must not set AppArmor profile type to \(values.inQuotes)",
            at: annotations.isEmpty
                ? .container(containers.first, "securityContext.appArmorProfile.type") : .annotations)
    }

    // MARK: Seccomp

    /// Before v1.19, profiles were annotations.
    static let seccompAnnotations: SecurityCheck.Run = { pod in
        let beginning = "seccomp.security.alpha.kubernetes.io/pod"
        let keys = [beginning] + pod.containers.map { "container.seccomp.security.alpha.kubernetes.io/\($0.name)" }
        let bad = keys.compactMap { key in pod.annotations[key].map { (key: key, value: $0) } }.filter { _, value in
            value != "runtime/default" && value != "docker/default" && !value.hasPrefix("localhost/")
        }.map(shown).distinct
        if bad.isEmpty { return nil }
        return Violation(
            "seccompProfile",
            "forbidden \(bad.count == 1 ? "annotation" : "annotations") \(bad.joined(separator: ", "))",
            at: .annotations)
    }

    static let seccompIfSet: SecurityCheck.Run = { pod in
        let ofPod = pod.spec.securityContext?.seccompProfile?.type
        let bad = pod.names { $0.context?.seccompProfile.map { !isRestrictive($0.type) } ?? false }
        guard let setters = setters(pod: ofPod.map { !isRestrictive($0) } ?? false, bad) else { return nil }
        let types = ([ofPod] + pod.containers.map(\.context?.seccompProfile?.type)).compactMap { $0 }
        return Violation(
            "seccompProfile",
            "\(setters) must not set securityContext.seccompProfile.type to "
                + types.filter { !isRestrictive($0) }.distinct.inQuotes,
            at: .container(bad.first, "securityContext.seccompProfile.type"))
    }

    static let seccomp: SecurityCheck.Run = { pod in
        if let violation = seccompIfSet(pod) { return violation }
        if pod.spec.securityContext?.seccompProfile != nil { return nil }
        let silent = pod.names { $0.context?.seccompProfile == nil }
        if silent.isEmpty { return nil }
        return Violation(
            "seccompProfile",
            "pod or \(silent.asContainers) must set securityContext.seccompProfile.type to "
                + #""RuntimeDefault" or "Localhost""#,
            at: .container(silent.first, "securityContext.seccompProfile.type"))
    }
}
