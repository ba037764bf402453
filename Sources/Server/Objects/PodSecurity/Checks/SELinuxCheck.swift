internal import Kubernetes

/// Which SELinux options pods may set.
enum SELinuxCheck {
    static func run(_ types: Set<String>) -> SecurityCheck.Run {
        { pod in
            let isBad = { (options: CoreV1.SELinuxOptions?) in
                guard let options else { return false }
                return !isAllowed(options.type, types) || !options.user.isEmpty || !options.role.isEmpty
            }
            let ofPod = pod.spec.securityContext?.seLinuxOptions
            let bad = pod.names { isBad($0.context?.seLinuxOptions) }
            guard let setters = setters(pod: isBad(ofPod), bad) else { return nil }
            let all = ([ofPod] + pod.containers.map(\.context?.seLinuxOptions)).compactMap { $0 }
            var problems: [String] = []
            let badTypes = all.map(\.type).filter { !isAllowed($0, types) }.distinct
            if !badTypes.isEmpty { problems.append("\(badTypes.count == 1 ? "type" : "types") \(badTypes.inQuotes)") }
            if all.contains(where: { !$0.user.isEmpty }) { problems.append("user may not be set") }
            if all.contains(where: { !$0.role.isEmpty }) { problems.append("role may not be set") }
            return Violation(
                "seLinuxOptions",
                "\(setters) set forbidden securityContext.seLinuxOptions: \(problems.joined(separator: "; "))",
                at: .container(bad.first, "securityContext.seLinuxOptions"))
        }
    }

    private static func isAllowed(_ type: String, _ types: Set<String>) -> Bool { type.isEmpty || types.contains(type) }
}
