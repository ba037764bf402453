import APIErrors
import Kubernetes
public import Wire

extension AdmissionSettings {
    private static let fileFlag = "admission-control-config-file"

    private struct Entry {
        let name: String
        var path: String = ""
        /// Takes precedence over the path.
        let configuration: Value
    }

    /// Reads an AdmissionConfiguration, which configures plugins by their names.
    ///
    /// - Parameter read: Reads the file of one plugin. Its path can be relative to that of this configuration.
    /// - Returns: A warning for each part that has no effect, here as in Kubernetes.
    @discardableResult
    public mutating func configure(
        _ configuration: Value, read: (_ path: String, _ plugin: String) throws(Problem) -> Value
    ) throws(Problem) -> [String] {
        let entries: [Entry]
        do throws(ConfigurationError) { entries = try Self.entries(configuration) } catch {
            throw Self.problem("\(error)")
        }
        var seen: Set<String> = []
        var warnings: [String] = []
        for entry in entries {
            let subject = "plugin \(entry.name.quoted)"
            let known: (any AdmissionPlugin)? = Admission.plugins.first { $0.name == entry.name }
            guard let plugin = known as? any ConfigurablePlugin else {
                let reason: String = known == nil ? "does not exist" : "takes no configuration"
                warnings.append("\(subject) \(reason), so its entry has no effect")
                continue
            }
            guard isEnabled(plugin) else {
                warnings.append("\(subject) is not enabled, so its configuration has no effect")
                continue
            }
            guard seen.insert(entry.name).inserted else {
                warnings.append("\(subject) has several entries, and only the first is used")
                continue
            }
            var own: Value = entry.configuration
            if !entry.path.isEmpty, own == .null {
                own = try read(entry.path, entry.name)
            } else if !entry.path.isEmpty {
                warnings.append("\(subject) has an embedded configuration, so its path is not used")
            }
            if own == .null { continue }
            do throws(ConfigurationError) { try plugin.read(own, into: &self) } catch {
                throw Self.problem("\(subject): \(error)")
            }
        }
        return warnings
    }

    /// Throws if an enabled plugin lacks the configuration that it needs.
    public func checkConfigured() throws(Problem) {
        for case let plugin as any ConfigurablePlugin in Admission.plugins
        where isEnabled(plugin) && !plugin.isReady(self) {
            throw Problem(
                flag: "enable-admission-plugins",
                problem: "plugin \(plugin.name.quoted) needs a configuration in --\(Self.fileFlag)")
        }
    }

    private static func entries(_ file: Value) throws(ConfigurationError) -> [Entry] {
        if file.field("kind") != .string("AdmissionConfiguration") {
            // In the oldest format, the file is the configuration of these plugins.
            let sections = [
                ("ImagePolicyWebhook", ImagePolicyWebhook.section), ("PodNodeSelector", PodNodeSelector.section),
            ]
            let present = sections.filter { file.field($0.1) != .null }
            if !present.isEmpty { return present.map { Entry(name: $0.0, configuration: file) } }
        }
        let hasOldGroup: Bool = file.field("apiVersion") == .string("apiserver.k8s.io/v1alpha1")
        let maps: [ConfigurationMap] = try ConfigurationMap(
            file: file, kind: "AdmissionConfiguration",
            group: hasOldGroup ? "apiserver.k8s.io" : "apiserver.config.k8s.io",
            versions: ["v1", "v1alpha1"], fields: ["plugins"]
        ).maps("plugins", fields: ["name", "path", "configuration"])
        guard case .list(let values) = file.field("plugins") else { return [] }
        var entries: [Entry] = []
        for (map, value) in zip(maps, values) {
            let name: String = try map.text("name") ?? ""
            entries.append(
                Entry(name: name, path: try map.text("path") ?? "", configuration: value.field("configuration")))
        }
        return entries
    }

    private static func problem(_ text: String) -> Problem { Problem(flag: fileFlag, problem: text) }
}
