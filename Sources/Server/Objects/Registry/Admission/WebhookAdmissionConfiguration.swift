import Wire

// The configurations of the plugins that run webhooks and policies.

extension MutatingAdmissionWebhook: ConfigurablePlugin {
    func read(_ configuration: Value, into settings: inout AdmissionSettings) throws(ConfigurationError) {
        settings.mutatingWebhookKubeconfig = try kubeconfigPath(in: configuration)
    }
}

extension ValidatingAdmissionWebhook: ConfigurablePlugin {
    func read(_ configuration: Value, into settings: inout AdmissionSettings) throws(ConfigurationError) {
        settings.validatingWebhookKubeconfig = try kubeconfigPath(in: configuration)
    }
}

extension MutatingAdmissionPolicyPlugin: ConfigurablePlugin {
    func read(_ configuration: Value, into settings: inout AdmissionSettings) throws(ConfigurationError) {
        _ = try withoutManifests(configuration, kind: "MutatingAdmissionPolicyConfiguration")
    }
}

extension ValidatingAdmissionPolicyPlugin: ConfigurablePlugin {
    func read(_ configuration: Value, into settings: inout AdmissionSettings) throws(ConfigurationError) {
        _ = try withoutManifests(configuration, kind: "ValidatingAdmissionPolicyConfiguration")
    }
}

private func kubeconfigPath(in configuration: Value) throws(ConfigurationError) -> String? {
    let kind: String = "WebhookAdmissionConfiguration"
    let current: Value = configuration.renamed(
        to: kind, ifKind: "WebhookAdmission", of: ["apiserver.config.k8s.io/v1alpha1"])
    let file: ConfigurationMap = try withoutManifests(current, kind: kind, fields: ["kubeConfigFile"])
    guard let path = try file.text("kubeConfigFile"), !path.isEmpty else { return nil }
    guard path.hasPrefix("/") else { throw file.problem("kubeConfigFile", "must be an absolute file path") }
    return path
}

/// A server that ignored the manifests would admit what they forbid.
private func withoutManifests(
    _ configuration: Value, kind: String, fields: [String] = []
) throws(ConfigurationError) -> ConfigurationMap {
    let manifests: String = "staticManifestsDir"
    let file = try ConfigurationMap(file: configuration, kind: kind, versions: ["v1"], fields: fields + [manifests])
    guard try file.text(manifests)?.isEmpty ?? true else {
        throw file.problem(manifests, "is not supported: create its objects through the API")
    }
    return file
}
