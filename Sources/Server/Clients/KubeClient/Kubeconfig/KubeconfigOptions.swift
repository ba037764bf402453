public import ArgumentParser
import FoundationEssentials

/// The flags with which every command selects a cluster.
public struct KubeconfigOptions: ParsableArguments, Sendable {
    @Option(help: "Kubeconfig file of the cluster and the user. (default: \(Kubeconfig.defaults))")
    var kubeconfig: String?
    @Option(help: "Context of the kubeconfig. (default: its current-context)")
    var context: String?

    public init() {}

    /// Whether one of the flags is given.
    public var isSet: Bool { kubeconfig != nil || context != nil }

    /// Loads the configuration, and gets its credential, so that a credential plugin can log in first.
    public func load() async throws(KubeconfigError) -> Kubeconfig {
        try await load(KubeconfigOverrides(), environment: ProcessInfo.processInfo.environment)
    }

    func load(_ overrides: KubeconfigOverrides, environment: [String: String]) async throws(KubeconfigError)
        -> Kubeconfig
    {
        do throws(KubeconfigError) {
            let config: Kubeconfig = try Kubeconfig.load(
                path: kubeconfig, context: context, overrides, environment: environment)
            _ = try await config.credentials.current()
            return config
        } catch { throw KubeconfigError("--kubeconfig\(kubeconfig.map { " \($0)" } ?? ""): \(error)") }
    }
}
