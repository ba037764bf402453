import APIErrors
internal import Kubernetes
internal import Wire

/// Warnings about deprecated node labels.
enum NodeLabelWarnings {
    static let deprecated = [
        "beta.kubernetes.io/arch": "deprecated since v1.14; use \"kubernetes.io/arch\" instead",
        "beta.kubernetes.io/os": "deprecated since v1.14; use \"kubernetes.io/os\" instead",
        "failure-domain.beta.kubernetes.io/region":
            "deprecated since v1.17; use \"topology.kubernetes.io/region\" instead",
        "failure-domain.beta.kubernetes.io/zone":
            "deprecated since v1.17; use \"topology.kubernetes.io/zone\" instead",
        "beta.kubernetes.io/instance-type":
            "deprecated since v1.17; use \"node.kubernetes.io/instance-type\" instead",
        "app.kubernetes.io/created-by": "deprecated since v1.9",
        "scheduler.alpha.kubernetes.io/preferAvoidPods":
            "deprecated since v1.22; use Taints and Tolerations instead",
        "node-role.kubernetes.io/master":
            "use \"node-role.kubernetes.io/control-plane\" instead",
    ]

    /// - Parameter checksValues: Whether to check the values too, which validation does not do for
    ///   preferred terms.
    static func term(
        _ term: CoreV1.NodeSelectorTerm, checksValues: Bool = false, at path: String
    ) -> [Diagnostic] {
        var warnings: [Diagnostic] = []
        for (index, expression) in term.matchExpressions.enumerated() {
            let place = "\(path).matchExpressions[\(index)]"
            if let text = deprecated[expression.key] {
                warnings.append(Diagnostic(.deprecated, at: "\(place).key", "\(expression.key) is \(text)"))
            }
            guard checksValues else { continue }
            for (number, value) in expression.values.enumerated() {
                for problem in Syntax.labelValue(value) {
                    warnings.append(
                        Diagnostic(.suspicious, at: "\(place).values[\(number)]", "\(value) is invalid, \(problem)"))
                }
            }
        }
        return warnings
    }

    static func runtimeClass(_ runtimeClass: NodeV1.RuntimeClass) -> [Diagnostic] {
        (runtimeClass.scheduling?.nodeSelector ?? [:]).keys.sorted().compactMap { key in
            deprecated[key].map {
                Diagnostic(.deprecated, at: "scheduling.nodeSelector", $0, path: "scheduling.nodeSelector[\(key)]")
            }
        }
    }

    static func storageClass(_ storageClass: StorageV1.StorageClass) -> [Diagnostic] {
        storageClass.allowedTopologies.enumerated().flatMap { index, term in
            term.matchLabelExpressions.enumerated().compactMap { place, expression in
                deprecated[expression.key].map {
                    Diagnostic(.deprecated, at: "allowedTopologies[\(index)].matchLabelExpressions[\(place)].key", $0)
                }
            }
        }
    }

    static func storageCapacity(_ capacity: StorageV1.CSIStorageCapacity) -> [Diagnostic] {
        guard let topology = capacity.nodeTopology else { return [] }
        let expressions = topology.matchExpressions.enumerated().compactMap { index, expression in
            deprecated[expression.key].map {
                Diagnostic(.deprecated, at: "nodeTopology.matchExpressions[\(index)].key", "\(expression.key) is \($0)")
            }
        }
        return expressions
            + topology.matchLabels.keys.sorted().compactMap { key in
                deprecated[key].map { Diagnostic(.deprecated, at: "nodeTopology.matchLabels.\(key)", $0) }
            }
    }
}
