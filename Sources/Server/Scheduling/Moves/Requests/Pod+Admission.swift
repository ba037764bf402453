import Kubernetes
import Wire

// Admission can treat a replacement differently: an injector may be down, and a policy may depend on who creates a pod.

extension CoreV1.Pod {
    private static let lossesShownMax: Int = 4

    /// Says what `old` has, and this pod from the same template has not; nil if there is nothing.
    ///
    /// - Parameter comparesSecurity: False if the pod that will really replace `old` has another creator than this one.
    func loss(since old: CoreV1.Pod, comparesSecurity: Bool) -> String? {
        let containers: [CoreV1.Container] = spec.initContainers + spec.containers
        var lost: [String] = []
        if comparesSecurity {
            lost += Self.settings(of: old.spec.securityContext?.tree, lackingIn: spec.securityContext?.tree)
        }
        for before in old.spec.initContainers + old.spec.containers {
            guard let after = containers.first(where: { $0.name == before.name }) else {
                lost.append("the container \(before.name)")
                continue
            }
            // Another version of a sidecar may be configured differently.
            guard after.image == before.image else { continue }
            let variables: Set<String> = Set(before.env.map(\.name)).subtracting(after.env.map(\.name))
            let paths: Set<String> = Set(before.volumeMounts.map(\.mountPath))
                .subtracting(after.volumeMounts.map(\.mountPath))
            var parts: [String] =
                variables.sorted().map { "the variable \($0)" } + paths.sorted().map { "the volume at \($0)" }
            if comparesSecurity {
                parts += Self.settings(of: before.securityContext?.tree, lackingIn: after.securityContext?.tree)
            }
            lost += parts.map { "\($0) of container \(before.name)" }
        }
        return Self.summary(of: lost)
    }

    func lacksContainer(of old: CoreV1.Pod) -> Bool {
        let names: Set<String> = Set((spec.initContainers + spec.containers).map(\.name))
        return (old.spec.initContainers + old.spec.containers).contains { !names.contains($0.name) }
    }

    /// Whether both come from one revision of their workload, so that any difference comes from admission.
    func hasTemplate(of old: CoreV1.Pod) -> Bool {
        let key: String =
            old.metadata.controllerReference?.kind == "StatefulSet" ? "controller-revision-hash" : "pod-template-hash"
        return metadata.label(key) != nil && metadata.label(key) == old.metadata.label(key)
    }

    private static func summary(of lost: [String]) -> String? {
        guard !lost.isEmpty else { return nil }
        let more: Int = lost.count - lossesShownMax
        return lost.prefix(lossesShownMax).joined(separator: ", ") + (more > 0 ? " and \(more) more" : "")
    }

    private static func settings(of old: Message?, lackingIn new: Message?) -> [String] {
        func leaves(_ value: Value, at path: String) -> [String] {
            switch value {
            case .message(let message):
                message.type.fields.flatMap { field in
                    message[field.number].map { leaves($0, at: "\(path).\(field.name)") } ?? []
                }
            case .list(let elements): elements.flatMap { leaves($0, at: path) }
            default: ["\(path)=\(String(decoding: value.json, as: UTF8.self))"]
            }
        }
        let lists: [[String]] = [old, new].map { $0.map { leaves(.message($0), at: "securityContext") } ?? [] }
        return lists[0].filter { !lists[1].contains($0) }
    }
}
