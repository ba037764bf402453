import APIErrors
import Kubernetes
import Wire

/// Adds the node selector of a namespace to its new pods, and rejects labels that its whitelist lacks.
///
/// - Source: plugin/pkg/admission/podnodeselector.
struct PodNodeSelector: MutatingPlugin, OptionalPlugin, ConfigurablePlugin, ReusablePlugin {
    static let section: String = "podNodeSelectorPluginConfig"
    private static let annotation: String = "scheduler.alpha.kubernetes.io/node-selector"

    func handles(_ type: MessageType) -> Bool { type === CoreV1.Pod.messageType }

    func mutate(_ request: inout AdmissionRequest) async throws(APIError) {
        guard request.isCreation else { return }
        let required: [String: String] = try await namespaceSelector(request)
        if !required.isEmpty { request.changePod { $0.spec.nodeSelector.merge(required) { own, _ in own } } }
        try check(request, against: required)
    }

    func validate(_ request: AdmissionRequest) async throws(APIError) {
        if request.isCreation { try check(request, against: try await namespaceSelector(request)) }
    }

    private func check(_ request: AdmissionRequest, against required: [String: String]) throws(APIError) {
        let pod = CoreV1.Pod(unchecked: request.object)
        let own: [String: String] = pod.spec.nodeSelector
        func refusal(_ why: String) -> APIError {
            .forbidden(request.operation.qualified, pod.metadata.name, because: "pod node label selector \(why)")
        }
        guard own.allSatisfy({ required[$0.key, default: $0.value] == $0.value }) else {
            throw refusal("conflicts with its namespace node label selector")
        }
        let whitelist = request.registry.admission.settings.nodeSelectors[request.namespace] ?? [:]
        guard whitelist.isEmpty || own.allSatisfy({ whitelist[$0.key] == $0.value }) else {
            throw refusal("labels conflict with its namespace whitelist")
        }
    }

    private func namespaceSelector(_ request: AdmissionRequest) async throws(APIError) -> [String: String] {
        guard let namespace = try await request.findNamespace() else {
            throw .internalError("namespace \(request.namespace) does not exist")
        }
        guard let text = namespace.metadata.annotations[Self.annotation] else {
            return request.registry.admission.settings.nodeSelectors["clusterDefaultNodeSelector"] ?? [:]
        }
        do throws(ConfigurationError) { return try Self.labels(text) } catch { throw .failure(error.description) }
    }

    func read(_ configuration: Value, into settings: inout AdmissionSettings) throws(ConfigurationError) {
        let file = try ConfigurationMap(unversioned: configuration)
        guard file.has(Self.section) else { return }
        guard case .map(let map) = configuration.field(Self.section) else {
            throw file.problem(Self.section, "must be a map")
        }
        for entry in map.entries where entry.value != .null {
            let field = "\(Self.section).\(entry.key)"
            guard case .string(let text) = entry.value else { throw file.problem(field, "must be a string") }
            do throws(ConfigurationError) { settings.nodeSelectors[entry.key] = try Self.labels(text) } catch {
                throw file.problem(field, error.description)
            }
        }
    }

    /// Parses `a=b, c=d`.
    private static func labels(_ text: String) throws(ConfigurationError) -> [String: String] {
        var labels: [String: String] = [:]
        for pair in text.split(separator: ",", omittingEmptySubsequences: text.isEmpty) {
            let parts: [Substring] = pair.split(separator: "=", omittingEmptySubsequences: false)
            guard parts.count == 2 else {
                throw ConfigurationError("invalid selector: [\(parts.joined(separator: " "))]")
            }
            let key: String = try word(parts[0], at: "<nil>", Syntax.qualifiedName)
            labels[key] = try word(parts[1], at: "[\(key)]", Syntax.labelValue)
        }
        return labels
    }

    /// Trims and checks a key or a value.
    private static func word(
        _ text: Substring, at field: String, _ check: (String) -> [String]
    ) throws(ConfigurationError) -> String {
        var word = String(text.drop(while: \.isWhitespace))
        while word.last?.isWhitespace == true { word.removeLast() }
        let problems: [String] = check(word)
        if problems.isEmpty { return word }
        throw ConfigurationError("\(field): Invalid value: \(word.quoted): \(problems.joined(separator: "; "))")
    }
}
