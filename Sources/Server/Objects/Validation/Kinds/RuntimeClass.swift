internal import Kubernetes
internal import Wire

enum RuntimeClassRules {
    static let kinds = [
        KindRules(NodeV1.RuntimeClass.self) { runtime in
            runtime.traits = [.createdByUpdate, .updateNamesVersion]
            runtime.checks = [
                checks(
                    NodeV1.RuntimeClass.self,
                    .form("handler", Syntax.dnsLabel, isRequired: true),
                    .rule { (runtime: NodeV1.RuntimeClass, errors) in
                        guard case .map(let amounts)? = runtime.overhead?.tree["podFixed"] else { return }
                        PodResources.overhead(amounts, &errors)
                    }, .each("scheduling")),
                checks(NodeV1.Scheduling.self, .labels("nodeSelector"), .each("tolerations"), .rule(tolerations)),
            ]
            runtime.immutableFields = ["handler"]
            runtime.warnings = { new, _ in NodeLabelWarnings.runtimeClass(new) }
        }
    ]

    @Sendable private static func tolerations(
        _ scheduling: NodeV1.Scheduling, _ errors: inout ErrorCollector
    ) {
        var seen: Set<CoreV1.Toleration> = []
        errors.each("tolerations", of: scheduling.tolerations) { errors, toleration in
            var key = toleration
            key.tolerationSeconds = nil
            if !seen.insert(key).inserted { errors.duplicate(nil, InternalValue(toleration)) }
        }
    }
}
