import APIErrors
import Kubernetes
import PodSecurity
import Validation
import Wire

/// A plugin that can have an entry in `--admission-control-config-file`.
protocol ConfigurablePlugin: AdmissionPlugin {
    func read(_ configuration: Value, into settings: inout AdmissionSettings) throws(ConfigurationError)
    /// False if the plugin lacks a configuration without which it would check nothing.
    func isReady(_ settings: AdmissionSettings) -> Bool
}

extension ConfigurablePlugin {
    func isReady(_ settings: AdmissionSettings) -> Bool { true }
}

extension ResourceQuotaPlugin: ConfigurablePlugin {
    func read(_ configuration: Value, into settings: inout AdmissionSettings) throws(ConfigurationError) {
        let earlier: [String] = ["v1beta1", "v1alpha1"].map { "resourcequota.admission.k8s.io/\($0)" }
        settings.limitedResources = try LimitedResource.all(
            of: configuration.renamed(to: "ResourceQuotaConfiguration", ifKind: "Configuration", of: earlier))
    }
}

extension PodSecurityPlugin: ConfigurablePlugin {
    func read(_ configuration: Value, into settings: inout AdmissionSettings) throws(ConfigurationError) {
        do { settings.podSecurity = try PodSecurityConfiguration(configuration) } catch {
            throw ConfigurationError("\(error)")
        }
    }
}

extension ConfigurationMap {
    /// Reads the format that ImagePolicyWebhook and PodNodeSelector share, whose kind and version do not matter.
    init(unversioned file: Value) throws(ConfigurationError) {
        guard case .map(var map) = file else { throw ConfigurationError("must be a map") }
        map["kind"] = .string("Unversioned")
        map["apiVersion"] = .string("apiserver.config.k8s.io/v1")
        try self.init(
            file: .map(map), kind: "Unversioned", versions: ["v1"],
            fields: [ImagePolicyWebhook.section, PodNodeSelector.section])
    }
}
