internal import Kubernetes
internal import Wire

/// Pods. What is in them, wherever a pod template stands, is in `Elements`.
enum PodRules {
    static let kinds = [
        KindRules(CoreV1.Pod.self) { pod in
            pod.traits = .deletionReturnsObject
            pod.generation = .changes()
            pod.defaults = [
                defaults(
                    CoreV1.Pod.self, ["spec": .empty(CoreV1.PodSpec.self)], edits: [PodAnnotations.removeInitContainers]
                ),
                defaults(CoreV1.Pod.self, in: "spec", edits: PodDefaults.pod),
                defaults(CoreV1.PodStatus.self, then: podAddresses),
            ]
            pod.checks = [
                checks(
                    CoreV1.Pod.self, .rule { (pod: CoreV1.Pod, errors) in errors.pod.name = pod.metadata.name },
                    .guarded(PodAnnotations.mayApply, .rule(annotations)), .each("spec"),
                    ContainerLists.images.reading("spec"))
            ]
            pod.preparation = [
                .set(
                    "status",
                    .computed(["spec.resources", "spec.containers.resources", "spec.initContainers.resources"], status)),
                .when(LabelKeys.areUsed || PodAnnotations.mayApply || .has("spec.schedulingGates"), [.view(create)]),
            ]
            pod.prepareForUpdate = update
            pod.checkCreate = checkCreate
            pod.checksCreateIf = .has("spec.ephemeralContainers", "spec.schedulingGates") || PodAnnotations.mayApply
            pod.checkUpdate = PodUpdate.check
            pod.metadataKeptByStatus = ["deletionTimestamp"]
            pod.checkStatus = PodStatusUpdate.check
            pod.warnings = WorkloadWarnings.pod
            pod.warnsIf = PodWarnings.ofUnusualName || PodWarnings.mayApply
            pod.statusWarnings = NetworkWarnings.podStatus
        }
    ]

    /// The old field for one address and the list that came after it hold the same; where they
    /// differ, the old one holds, as a client that knows only this one has changed it.
    @Sendable private static func podAddresses(_ status: inout CoreV1.PodStatus) {
        let (address, listed) = (status.podIP, status.podIPs.first?.ip ?? "")
        if address == listed { return }
        if address.isEmpty {
            status.podIP = listed
        } else {
            status.podIPs = [CoreV1.PodIP { $0.ip = address }]
        }
    }

    /// - Parameter resources: Those of the pod, then those of its containers.
    @Sendable private static func status(_ resources: [Value], _: ValidationContext) -> Value? {
        let quality: QualityOfService = .of(pod: resources.first?.unlessNull, containers: resources.dropFirst())
        return CoreV1.PodStatus {
            $0.phase = "Pending"
            $0.qosClass = quality.rawValue
        }.value
    }

    @Sendable private static func create(_ pod: inout CoreV1.Pod, _ context: ValidationContext) {
        LabelKeys.merge(into: &pod, context.optionalAPIs.features)
        PodAnnotations.copyToFields(&pod, context)
        if pod.spec.schedulingGates.isEmpty { return }
        pod.status.conditions = [
            CoreV1.PodCondition {
                $0.type = "PodScheduled"
                $0.status = "False"
                $0.reason = "SchedulingGated"
                $0.message = "Scheduling is blocked due to non-empty scheduling gates"
                $0.lastTransitionTime = context.now
            }
        ]
    }

    @Sendable private static func update(
        _ new: inout CoreV1.Pod, _ old: CoreV1.Pod, _ subresource: String?, _ context: ValidationContext
    ) {
        if ["ephemeralcontainers", "resize"].contains(subresource) {
            new.metadata.restore(MetaV1.ObjectMeta.writtenFields, from: old.metadata)
        }
        switch subresource {
        case "status": PodStatusUpdate.prepare(&new, old)
        case "ephemeralcontainers":
            let containers = new.spec.ephemeralContainers
            new.spec = old.spec
            new.spec.ephemeralContainers = containers
        case "resize": PodResize.prepare(&new, old, context.optionalAPIs.features)
        default: break
        }
    }

    // MARK: Checks

    @Sendable private static func annotations(_ pod: CoreV1.Pod, _ errors: inout ErrorCollector) {
        errors.at("metadata.annotations") { PodAnnotations.check(pod.metadata, pod.spec, &$0) }
    }

    /// What holds only while a pod is created.
    private static func checkCreate(_ pod: CoreV1.Pod, _ errors: inout ErrorCollector) {
        if pod.spec.tree[PodField.ephemeralContainers] != nil {
            errors.forbidden("spec.ephemeralContainers", "cannot be set on create")
        }
        if !pod.spec.nodeName.isEmpty, !pod.spec.schedulingGates.isEmpty {
            errors.forbidden(
                "spec.nodeName",
                "cannot be set until all schedulingGates have been cleared")
        }
        PodAnnotations.compareWithFields(pod.metadata, pod.spec, &errors)
    }
}
