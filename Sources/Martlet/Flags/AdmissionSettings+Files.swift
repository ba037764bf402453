import KubeClient
import PodSecurity
import Posix
import Registry
import Webhooks
import Wire

extension AdmissionSettings {
    /// Reads the file of `--admission-control-config-file`, and those that it names.
    ///
    /// - Parameter path: Absolute.
    mutating func configure(file path: String) throws(Problem) {
        let directory = path.dropLast { $0 != "/" }
        let main: KubernetesFile = try Self.read(path, check: Self.rejectRepeatedKeys)
        var podSecurityFile: KubernetesFile = main
        let warnings = try configure(main.value) { (inner, plugin) throws(Problem) in
            let file: KubernetesFile = try Self.read(inner.hasPrefix("/") ? inner : directory + inner) {
                (outline) throws(ConfigurationFile.Problem) in
                if Self.strictPlugins.contains(plugin) { try outline.rejectRepeatedKeys() }
            }
            if file.value == .null { file.warn("the file is empty, so \(plugin) has its defaults") }
            if plugin == "PodSecurity" { podSecurityFile = file }
            return file.value
        }
        for warning in warnings { main.warn(warning, about: "plugins") }
        for (field, name) in podSecurity.impossibleExemptions {
            podSecurityFile.warn("\(field) has \"\(name)\", which is no valid name and exempts nothing", about: field)
        }
        if let kubeconfig = imagePolicy?.kubeconfigPath {
            do { imagePolicyBackend = try HTTPImagePolicyBackend(kubeconfigPath: kubeconfig) } catch {
                throw Problem(flag: "admission-control-config-file", problem: "imagePolicy.kubeConfigFile: \(error)")
            }
        }
    }

    /// Reads the kubeconfigs of the webhook plugins, and returns them by their paths.
    func webhookUsers() throws(Problem) -> [String: WebhookUsers] {
        var found: [String: WebhookUsers] = [:]
        for case let path? in [mutatingWebhookKubeconfig, validatingWebhookKubeconfig] where found[path] == nil {
            let users: WebhookUsers
            do throws(KubeconfigError) { users = try WebhookUsers(path: path) } catch {
                throw Problem(flag: "admission-control-config-file", problem: "kubeConfigFile: \(path): \(error)")
            }
            for text in users.failures { FileWarnings.shared.add(text, line: 1, in: path) }
            if let text = users.withheld { FileWarnings.shared.add(text, line: 1, in: path) }
            found[path] = users
        }
        return found
    }

    /// The plugins that reject a repeated key in Kubernetes.
    private static let strictPlugins: Set<String> = [
        "PodSecurity", "ResourceQuota", "MutatingAdmissionWebhook", "ValidatingAdmissionWebhook",
        "MutatingAdmissionPolicy", "ValidatingAdmissionPolicy",
    ]

    /// Kubernetes tolerates repeated keys in the oldest format, which has no kind. In JSON, it leaves those of an
    /// embedded configuration to its plugin.
    private static func rejectRepeatedKeys(in outline: Outline) throws(ConfigurationFile.Problem) {
        guard outline["kind"]?.text == "AdmissionConfiguration" else { return }
        let lenient: [String] = (outline.isJSON ? outline["plugins"]?.elements ?? [] : []).enumerated()
            .filter { !strictPlugins.contains($1["name"]?.text ?? "") }.map { "plugins[\($0.offset)].configuration." }
        try outline.rejectRepeatedKeys { lenient.contains(where: $0.hasPrefix) }
    }

    private static func read(
        _ path: String, check: (Outline) throws(ConfigurationFile.Problem) -> Void
    ) throws(Problem) -> KubernetesFile {
        do { return try KubernetesFile(Files.read(path), at: path, check: check) } catch {
            throw Problem(flag: "admission-control-config-file", problem: "\(path): \(error)")
        }
    }
}
