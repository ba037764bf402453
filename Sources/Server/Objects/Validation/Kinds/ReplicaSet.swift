internal import Kubernetes
internal import Wire

/// Replica sets, and replication controllers, which came before them.
enum ReplicaSetRules {
    static let kinds = [
        KindRules(AppsV1.ReplicaSet.self) { set in
            set.generation = .changes()
            set.defaults = [
                defaults(AppsV1.ReplicaSetSpec.self, ["replicas": 1])
            ]
            set.checks = [
                checks(AppsV1.ReplicaSet.self, .each("spec")),
                checks(
                    AppsV1.ReplicaSetSpec.self,
                    .atLeast(0, "replicas", "minReadySeconds"),
                    .rule { (spec: AppsV1.ReplicaSetSpec, errors) in
                        WorkloadTemplate.selector(spec.selector, spec.tree, of: "deployment", &errors)
                        WorkloadTemplate.template(spec.template, spec.selector, "ReplicaSet", &errors)
                    }.reading("selector", "template")),
                checks(
                    AppsV1.ReplicaSetStatus.self,
                    .atLeast(
                        0, "replicas", "fullyLabeledReplicas", "readyReplicas", "availableReplicas",
                        "observedGeneration", "terminatingReplicas"),
                    .notAbove(
                        "replicas", "fullyLabeledReplicas", "readyReplicas", "availableReplicas",
                        detail: WorkloadStatus.total),
                    .notAbove("readyReplicas", "availableReplicas", detail: "cannot be greater than readyReplicas")),
            ]
            set.immutableFields = ["spec.selector"]
            set.checksStatus = true
            set.warnings = WorkloadWarnings.replicaSet
            set.warnsIf = WorkloadWarnings.mayApply
        },
        KindRules(CoreV1.ReplicationController.self) { controller in
            controller.traits = .orphansDependents
            controller.generation = .changes()
            controller.defaults = [
                defaults(CoreV1.ReplicationController.self, then: replicationController),
                defaults(CoreV1.ReplicationControllerSpec.self, ["replicas": 1]),
            ]
            controller.checks = [
                checks(CoreV1.ReplicationController.self, .each("spec")),
                checks(
                    CoreV1.ReplicationControllerSpec.self,
                    .atLeast(0, "minReadySeconds"), .required("selector"), .atLeast(0, "replicas"),
                    .rule(replicationController)),
                checks(
                    CoreV1.ReplicationControllerStatus.self,
                    .atLeast(
                        0, "replicas", "fullyLabeledReplicas", "readyReplicas", "availableReplicas",
                        "observedGeneration"),
                    .notAbove(
                        "replicas", "fullyLabeledReplicas", "readyReplicas", "availableReplicas",
                        detail: WorkloadStatus.total),
                    .notAbove("readyReplicas", "availableReplicas", detail: "cannot be greater than readyReplicas")),
            ]
            controller.checksStatus = true
            controller.warnings = WorkloadWarnings.replicationController
        },
    ]

    /// Selects what its template makes, unless told otherwise.
    @Sendable private static func replicationController(
        _ controller: inout CoreV1.ReplicationController
    ) {
        guard let labels = controller.spec.template?.metadata.labels, !labels.isEmpty
        else { return }
        if controller.spec.selector.isEmpty { controller.spec.selector = labels }
        if controller.metadata.labels.isEmpty { controller.metadata.labels = labels }
    }

    @Sendable private static func replicationController(
        _ spec: CoreV1.ReplicationControllerSpec, _ errors: inout ErrorCollector
    ) {
        guard let template = spec.template else { return errors.required("template") }
        let selector = MetaV1.LabelSelector { $0.matchLabels = spec.selector }
        WorkloadTemplate.template(template, selector, "ReplicationController", &errors)
    }
}
