import APIErrors
import Kubernetes
import Wire

/// Finds annotations for simulated nodes that have no effect, because their name or value is wrong.
enum AnnotationChecks {
    /// Maximum number of annotations that a message suggests.
    private static let choicesMax: Int = 32

    private enum Format: String {
        case duration = "a duration such as 5s"
        case exitCode = "a whole number"
        case quantity = "a quantity such as 250m or 64Mi"
        case flag = "\"true\" or \"false\""
        case text

        func accepts(_ value: String) -> Bool {
            switch self {
            case .duration: (try? GoDuration(parsing: value)) != nil
            case .exitCode: Int32(value) != nil
            case .quantity: (try? Quantity(parsing: value)) != nil
            case .flag: value == "true" || value == "false"
            case .text: true
            }
        }
    }

    /// The API server reads `cpu`, `memory`, `logs` and `exec`.
    private static let podFormats: [String: Format] = [
        "run-duration": .duration, "start-delay": .duration, "termination-delay": .duration, "exit-code": .exitCode,
        "cpu": .quantity, "memory": .quantity, "strict": .flag, "ready": .flag, "logs": .text, "exec": .text,
    ]

    static func problems(of pod: CoreV1.Pod) -> [PodProblem] {
        let annotations = simulated(pod.metadata)
        guard !annotations.isEmpty else { return [] }
        var formats = podFormats
        for container in pod.allContainers { formats["logs.\(container.name)"] = .text }
        return problems(annotations, formats, of: "the pod")
    }

    static func problems(of namespace: CoreV1.Namespace) -> [PodProblem] {
        problems(
            simulated(namespace.metadata), ["run-duration": .duration, "strict": .flag],
            of: "namespace \(namespace.metadata.name)")
    }

    private static let nodeFormats: [String: Format] = ["node": .flag, "ready": .flag, "unreachable": .flag]

    static func problems(of node: CoreV1.Node) -> [PodProblem] {
        // Nearly all nodes have only the annotation that they register with.
        let annotations = simulated(node.metadata).filter { $0.key != CoreV1.Node.simulatedAnnotation }
        return annotations.isEmpty ? [] : problems(annotations, nodeFormats, of: "the node")
    }

    /// The annotations whose prefix is that of simulated nodes, or resembles it.
    private static func simulated(_ metadata: MetaV1.ObjectMeta) -> [String: String] {
        metadata.annotations.filter { $0.key.hasPrefix("sim") && $0.key.contains("martlet") }
    }

    private static func problems(
        _ annotations: [String: String], _ formats: [String: Format], of owner: String
    ) -> [PodProblem] {
        let prefix = SimulatedPod.annotationPrefix
        let names = formats.keys.sorted()
        let choices = names.prefix(choicesMax).joined(separator: ", ") + (names.count > choicesMax ? ", ..." : "")
        return annotations.sorted { $0.key < $1.key }.compactMap { key, value in
            let format = key.hasPrefix(prefix) ? formats[String(key.dropFirst(prefix.count))] : nil
            if format?.accepts(value) == true { return nil }
            let remedy =
                format.map { "its value must be \($0.rawValue), not \(value.quoted)" }
                ?? "after \(prefix), use one of \(choices)"
            return PodProblem(
                effect: .eventOnly, reason: "InvalidAnnotation",
                message: "The annotation \(key) of \(owner) is ignored: \(remedy)")
        }
    }
}
