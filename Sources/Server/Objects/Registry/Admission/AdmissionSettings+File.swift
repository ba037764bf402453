import APIErrors
import Kubernetes
import PodSecurity
import Validation
public import Wire

extension AdmissionSettings {
    private static let fileFlag = "admission-control-config-file"

    /// Reads an AdmissionConfiguration, which configures plugins by their names.
    ///
    /// - Parameter read: Reads the file of one plugin. Its path can be relative to that of this configuration.
    public mutating func configure(
        _ configuration: Value, read: (_ path: String) throws(Problem) -> Value
    ) throws(Problem) {
        guard case .map(let map) = configuration, map["kind"] == .string("AdmissionConfiguration"),
            let version = map["apiVersion"],
            ["apiserver.config.k8s.io/v1", "apiserver.config.k8s.io/v1alpha1", "apiserver.k8s.io/v1alpha1"]
                .map(Value.string).contains(version)
        else { throw Self.problem("takes an AdmissionConfiguration of apiserver.config.k8s.io/v1") }
        guard case .list(let plugins)? = map["plugins"] else { return }
        for plugin in plugins {
            guard case .map(let plugin) = plugin, case .string(let name)? = plugin["name"] else {
                throw Self.problem("plugins: each has a name")
            }
            guard ["EventRateLimit", "PodSecurity", "ResourceQuota"].contains(name) else {
                throw Self.problem("plugin \(name.quoted) cannot be configured")
            }
            var own = plugin["configuration"] ?? .null
            if case .string(let path)? = plugin["path"], !path.isEmpty { own = try read(path) }
            if own == .null { continue }
            if name != "PodSecurity" {
                do throws(ConfigurationError) {
                    if name == "ResourceQuota" { limitedResources = try LimitedResource.all(of: own) }
                    if name == "EventRateLimit" { eventLimits = try EventLimit.all(of: own) }
                } catch {
                    throw Self.problem("plugin \(name.quoted): \(error)")
                }
                continue
            }
            do throws(PodSecurityConfiguration.Problem) { podSecurity = try PodSecurityConfiguration(own) } catch {
                throw Self.problem("plugin \(name.quoted): \(error)")
            }
        }
    }

    private static func problem(_ text: String) -> Problem { Problem(flag: fileFlag, problem: text) }
}
