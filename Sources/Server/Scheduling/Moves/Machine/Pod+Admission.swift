import ByteText
import Kubernetes
import Wire

// Admission can treat a replacement differently: an injector may be down, and a policy may depend on who creates a pod.

extension CoreV1.Pod {
    private static let lossesShownMax: Int = 4

    struct Loss {
        var text: String
        /// Whether it has only settings of security contexts, which often depend on who creates a pod.
        var isOnlyOfSecurity: Bool
    }

    /// Says what `old` has, and this pod from the same template has not; nil if there is nothing.
    func loss(since old: CoreV1.Pod) -> Loss? {
        loss(since: old, comparesSecurity: true).map {
            Loss(text: $0, isOnlyOfSecurity: loss(since: old, comparesSecurity: false) == nil)
        }
    }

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
        guard !lost.isEmpty else { return nil }
        let more: Int = lost.count - Self.lossesShownMax
        return lost.prefix(Self.lossesShownMax).joined(separator: ", ") + (more > 0 ? " and \(more) more" : "")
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
