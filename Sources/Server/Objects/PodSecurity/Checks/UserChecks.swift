internal import Kubernetes

/// As which users containers may run.
enum UserChecks {
    static let nonRoot: SecurityCheck.Run = { pod in
        let ofPod = pod.spec.securityContext?.runAsNonRoot
        let refusing = pod.names { $0.context?.runAsNonRoot == false }
        if let setters = setters(pod: ofPod == false, refusing) {
            return Violation(
                "runAsNonRoot != true", "\(setters) must not set securityContext.runAsNonRoot=false",
                at: .container(refusing.first, "securityContext.runAsNonRoot"))
        }
        let silent = ofPod == true ? [] : pod.names { $0.context?.runAsNonRoot == nil }
        if silent.isEmpty { return nil }
        return Violation(
            "runAsNonRoot != true", "pod or \(silent.asContainers) must set securityContext.runAsNonRoot=true",
            at: .container(silent.first, "securityContext.runAsNonRoot"))
    }

    static let user: SecurityCheck.Run = { pod in
        let bad = pod.names { $0.context?.runAsUser == 0 }
        return setters(pod: pod.spec.securityContext?.runAsUser == 0, bad).map {
            Violation(
                "runAsUser=0", "\($0) must not set runAsUser=0", at: .container(bad.first, "securityContext.runAsUser"))
        }
    }
}
