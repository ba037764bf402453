import APIErrors
import Authentication
import Kubernetes
import Monitoring
import PodSecurity
import Validation
import Wire

/// Enforces the Pod Security Standards that the labels of a namespace demand.
///
/// Pods that violate them are refused. Authors of workloads are warned, since their pods would be refused later.
struct PodSecurityPlugin: ReusablePlugin {
    /// - Source: pod-security-admission/admission/admission.go.
    private static let namespaceCheckMax = Duration.seconds(1)
    /// Subresources of a pod that do not change its spec.
    private static let ignoredSubresources: Set = ["binding", "eviction", "status"]

    func handles(_ type: MessageType) -> Bool {
        type === Registry.namespaceType || Message(type).hasPodTemplate
    }

    func validates(_ write: WriteClass) -> Bool {
        guard let subresource = write.subresource else { return write.verb != .delete }
        return write.objectType === CoreV1.Pod.messageType && write.verb != .delete
            && !Self.ignoredSubresources.contains(subresource)
    }

    func validate(_ request: AdmissionRequest) throws(APIError) {
        if let namespace = CoreV1.Namespace(request.object) {
            try validate(namespace, request)
        } else {
            try validatePods(request)
        }
    }

    // MARK: Pods

    private func validatePods(_ request: AdmissionRequest) throws(APIError) {
        let configuration = request.registry.admission.settings.podSecurity
        let isPod = request.object.type === CoreV1.Pod.messageType
        if configuration.namespaces.contains(request.namespace) { return request.recordExemption("namespace") }
        if configuration.usernames.contains(request.operation.caller.name) { return request.recordExemption("user") }
        let namespace: CoreV1.Namespace? = try request.registry.find(namespace: nil, name: request.namespace)
        guard let namespace else {
            guard isPod else { return }
            throw .internalError("failed to lookup namespace \(request.namespace.quoted)")
        }
        let (policy, problems) = NamespacePolicy.of(namespace.metadata.labels, defaults: configuration.defaults)
        if problems.isEmpty, policy.allowsEverything {
            guard isPod else { return }
            request.record(policy.enforce, isAllowed: true, mode: "enforce")
            return request.annotate("enforce-policy", "\(policy.enforce)")
        }
        guard let (metadata, spec) = request.object.podTemplate else { return }
        if isPod, let old = request.old.flatMap({ CoreV1.Pod($0) }), !spec.changesImages(of: old.spec) { return }
        if configuration.runtimeClasses.contains(spec.runtimeClassName ?? "") {
            return request.recordExemption("runtimeClass")
        }
        if !problems.isEmpty {
            request.annotate("error", "Failed to parse policy: \(FieldError.aggregate(problems.map(\.error)))")
        }
        let pod = CheckedPod(metadata, spec)
        let audited = policy.audit.violations(by: pod, latest: configuration.latestMinor)
        func check(_ standard: SecurityStandard) -> [Violation] {
            standard == policy.audit ? audited : standard.violations(by: pod, latest: configuration.latestMinor)
        }
        if !audited.isEmpty {
            request.record(policy.audit, isAllowed: false, mode: "audit")
            request.annotate(
                "audit-violations",
                "would violate PodSecurity \(policy.audit.description.quoted): \(audited.details)")
        }
        if isPod {
            request.annotate("enforce-policy", "\(policy.enforce)")
            let violations = check(policy.enforce)
            request.record(policy.enforce, isAllowed: violations.isEmpty, mode: "enforce")
            guard violations.isEmpty else {
                let heading = "violates PodSecurity \(policy.enforce.description.quoted): "
                var error = request.refusal(heading + violations.details)
                error.diagnostics = diagnostics(heading, violations, of: pod, request)
                throw error
            }
        }
        let violations = check(policy.warn)
        if violations.isEmpty { return }
        request.record(policy.warn, isAllowed: false, mode: "warn")
        let heading = "would violate PodSecurity \(policy.warn.description.quoted): "
        request.operation.warnings.add(
            heading + violations.details, for: diagnostics(heading, violations, of: pod, request))
    }

    private func diagnostics(
        _ heading: String, _ violations: [Violation], of pod: CheckedPod, _ request: AdmissionRequest
    ) -> [Diagnostic] {
        violations.map { violation in
            Diagnostic(
                .podSecurity(check: violation.reason),
                field: request.object.podTemplatePrefix + pod.field(of: violation), text: heading + [violation].details)
        }
    }

    // MARK: Namespaces

    /// Refuses invalid labels. Warns about existing pods that violate a stricter standard.
    private func validate(_ namespace: CoreV1.Namespace, _ request: AdmissionRequest) throws(APIError) {
        let configuration = request.registry.admission.settings.podSecurity
        let (name, labels) = (namespace.metadata.name, namespace.metadata.labels)
        let (policy, problems) = NamespacePolicy.of(labels, defaults: configuration.defaults)
        let before = request.old.map { NamespacePolicy.of($0.metadata.labels, defaults: configuration.defaults) }
        guard problems.isEmpty || problems == before?.problems else {
            throw .invalid(GroupKind(kind: "Namespace"), name, errors: problems.map(\.error))
        }
        if let old = before?.policy.enforce {
            let isStricter = policy.enforce.version != old.version || policy.enforce.level > old.level
            guard isStricter, policy.enforce.level != .privileged else { return }
        }
        if configuration.namespaces.contains(name) {
            guard let ignored = policy.ignored(in: labels, defaults: configuration.defaults) else { return }
            request.operation.warnings.add(
                "namespace \(name.quoted) is exempt from Pod Security, and the policy (\(ignored)) will be ignored")
        } else if before != nil {
            // A namespace's pods must not be able to prevent a stricter policy.
            let warnings = try Budget.suspended { () throws(APIError) in
                try existingPods(of: name, request.registry).warnings(about: policy.enforce, in: name)
            }
            for warning in warnings { request.operation.warnings.add(warning) }
        }
    }

    private func existingPods(of namespace: String, _ registry: Registry) throws(APIError) -> ExistingPods {
        let deadline = ContinuousClock.now + Self.namespaceCheckMax
        let exempt = registry.admission.settings.podSecurity.runtimeClasses
        var list = Operation(caller: .system, verb: .list, of: CoreV1.Pod.messageType)
        list.namespace = namespace
        var pods = ExistingPods()
        try registry.list(list).forEachObject { object throws(APIError) in
            guard !pods.isFull, ContinuousClock.now < deadline else { return pods.skip() }
            let pod = CoreV1.Pod(unchecked: try object.tree())
            if !exempt.contains(pod.spec.runtimeClassName ?? "") { pods.add(pod) }
        }
        return pods
    }
}

extension AdmissionRequest {
    fileprivate func recordExemption(_ what: String) {
        let labels = PodSecurityMetrics.Subject(self)
        measure { $0.podSecurity.exemptions.increment(labels) }
        annotate("exempt", what)
    }

    fileprivate func record(_ standard: SecurityStandard, isAllowed: Bool, mode: String) {
        let labels = PodSecurityMetrics.Subject(self)
        measure { $0.podSecurity.evaluations.increment(.init(standard, isAllowed: isAllowed, mode: mode, labels)) }
    }

    fileprivate func annotate(_ key: String, _ value: @autoclosure () -> String) {
        operation.audit?.annotate("pod-security.kubernetes.io/\(key)", value())
    }
}

extension NamespacePolicy.Problem {
    fileprivate var error: FieldError {
        FieldError(.invalid, field: "metadata.labels[\(label)]", value: value, detail: message)
    }

}

extension CoreV1.PodSpec {
    /// Whether an update adds containers or changes their images. Other fields of a pod's containers cannot change.
    fileprivate func changesImages(of old: CoreV1.PodSpec) -> Bool {
        if self == old { return false }
        if containers.map(\.image) != old.containers.map(\.image) { return true }
        if initContainers.map(\.image) != old.initContainers.map(\.image) { return true }
        let before = Set(old.ephemeralContainers.map(\.ephemeralContainerCommon).map { [$0.name, $0.image] })
        return ephemeralContainers.map(\.ephemeralContainerCommon).contains { !before.contains([$0.name, $0.image]) }
    }
}
