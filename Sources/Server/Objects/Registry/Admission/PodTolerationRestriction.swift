import APIErrors
import Kubernetes
import Validation
import Wire

/// Adds the default tolerations of a namespace to its pods, and rejects tolerations that its whitelist lacks.
///
/// - Source: plugin/pkg/admission/podtolerationrestriction, whose errors have the status 500.
struct PodTolerationRestriction: MutatingPlugin, OptionalPlugin, ConfigurablePlugin, ReusablePlugin {
    /// Applies to namespaces without the annotations.
    struct Configuration: Sendable {
        var defaults: [CoreV1.Toleration] = []
        var whitelist: [CoreV1.Toleration] = []
    }

    func handles(_ type: MessageType) -> Bool { type === CoreV1.Pod.messageType }

    func mutate(_ request: inout AdmissionRequest) async throws(APIError) {
        guard let pod = request.writtenPod else { return }
        var added: [CoreV1.Toleration] = []
        if request.verb == .create {
            let own = try await annotated("defaultTolerations", request)
            added = own ?? request.registry.admission.settings.tolerationRestriction.defaults
        }
        let quality: String = pod.status.qosClass
        if quality.isEmpty ? QualityOfService.of(pod.spec) != .bestEffort : quality != "BestEffort" {
            added.append(.noSchedule("node.kubernetes.io/memory-pressure"))
        }
        if !added.isEmpty {
            request.changePod { $0.spec.tolerations = TolerationSet.merge(pod.spec.tolerations + added) }
        }
        try await validate(request)
    }

    func validate(_ request: AdmissionRequest) async throws(APIError) {
        guard let tolerations = request.writtenPod?.spec.tolerations, !tolerations.isEmpty else { return }
        let own = try await annotated("tolerationsWhitelist", request)
        let whitelist = own ?? request.registry.admission.settings.tolerationRestriction.whitelist
        if whitelist.isEmpty { return }
        try Budget.chargeRequest(steps: (whitelist.count + tolerations.count) * TolerationSet.stepsPerToleration)
        if tolerations.allSatisfy(TolerationSet(whitelist).includes) { return }
        throw .failure(
            "pod tolerations (possibly merged with namespace default tolerations) conflict with its "
                + "\(own == nil ? "cluster" : "namespace") whitelist")
    }

    /// Returns nil if the namespace lacks the annotation.
    private func annotated(_ name: String, _ request: AdmissionRequest) async throws(APIError) -> [CoreV1.Toleration]? {
        let key = "scheduler.alpha.kubernetes.io/\(name)"
        guard let text = try await request.existingNamespace().metadata.annotations[key] else { return nil }
        if text.isEmpty { return [] }
        do { return try Self.tolerations(Value(json: Array(text.utf8))) } catch {
            throw .failure("the annotation \(key) of the namespace \(request.namespace) is invalid: \(error)")
        }
    }

    func read(_ configuration: Value, into settings: inout AdmissionSettings) throws(ConfigurationError) {
        let file = try ConfigurationMap(
            file: configuration, kind: "Configuration", group: "podtolerationrestriction.admission.k8s.io",
            versions: ["v1alpha1"], fields: ["default", "whitelist"])
        func checked(_ field: String) throws(ConfigurationError) -> [CoreV1.Toleration] {
            _ = try file.maps(field, fields: ["key", "operator", "value", "effect", "tolerationSeconds"])
            let tolerations = try Self.tolerations(configuration.field(field))
            let pod = CoreV1.Pod { $0.spec.tolerations = tolerations }
            let errors = ObjectRules.validate(pod.tree, old: nil, ValidationContext(now: Timestamp(seconds: 0)))
                .filter { $0.field.hasPrefix("spec.tolerations") }
            guard errors.isEmpty else {
                throw ConfigurationError(FieldError.aggregate(errors).replacing("spec.tolerations", with: field))
            }
            return tolerations
        }
        settings.tolerationRestriction.defaults = try checked("default")
        settings.tolerationRestriction.whitelist = try checked("whitelist")
    }

    /// Ignores the case of field names, as Go does. An entry that lost its `Key` would allow all keys.
    private static func tolerations(_ value: Value) throws(ConfigurationError) -> [CoreV1.Toleration] {
        if value == .null { return [] }
        guard case .list(let list) = value else { throw ConfigurationError("must be a list of tolerations") }
        return try list.map { (element) throws(ConfigurationError) in
            guard case .map(let map) = element else { throw ConfigurationError("a toleration must be a map") }
            var toleration = CoreV1.Toleration { _ in }
            for entry in map.entries where entry.value != .null {
                switch (entry.key.lowercased(), entry.value) {
                case ("key", .string(let text)): toleration.key = text
                case ("operator", .string(let text)): toleration.operator = text
                case ("value", .string(let text)): toleration.value = text
                case ("effect", .string(let text)): toleration.effect = text
                case ("tolerationseconds", .int(let seconds)): toleration.tolerationSeconds = Int(seconds)
                case ("tolerationseconds", _): throw ConfigurationError("\(entry.key) must be a whole number")
                case ("key", _), ("operator", _), ("value", _), ("effect", _):
                    throw ConfigurationError("\(entry.key) must be a string")
                default: continue
                }
            }
            return toleration
        }
    }
}
