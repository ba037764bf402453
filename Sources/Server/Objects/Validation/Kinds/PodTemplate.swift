internal import Kubernetes
internal import Wire

enum PodTemplateRules {
    static let kinds = [
        KindRules(CoreV1.PodTemplate.self) { template in
            template.traits = .deletionReturnsObject
            template.generation = .changes()
            template.checks = [checks(CoreV1.PodTemplate.self, .each("template"))]
            template.warnings = WorkloadWarnings.podTemplate
        }
    ]
}
