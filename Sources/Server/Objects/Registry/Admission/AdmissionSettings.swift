import APIErrors
import Kubernetes
public import PodSecurity
public import Validation

/// The enabled admission plugins, and how webhooks are called.
public struct AdmissionSettings: Sendable {
    /// By Kubernetes' names.
    public var disabledPlugins: Set<String> = []
    /// Those of `--enable-admission-plugins`. Plugins that are off by default act only if they are among these.
    public var enabledPlugins: Set<String> = []
    /// The rates of the plugin EventRateLimit.
    var eventLimits: [EventLimit] = []
    /// The labels of the plugin PodNodeSelector: a whitelist for each namespace, and `clusterDefaultNodeSelector`.
    var nodeSelectors: [String: [String: String]] = [:]
    var tolerationRestriction = PodTolerationRestriction.Configuration()
    public internal(set) var imagePolicy: ImagePolicy?
    /// The client for the kubeconfig of ``imagePolicy``. If nil, the plugin ImagePolicyWebhook rejects every pod.
    public var imagePolicyBackend: (any ImagePolicyBackend)?
    /// Whether to skip a webhook whose ready pods this server simulates, with a warning. They run no containers, so the
    /// webhook cannot respond.
    public var skipsSimulatedWebhooks = true
    /// Whether this server simulates the pods of a node; nil if it simulates none.
    package var simulatesPods: (@Sendable (CoreV1.Node) -> Bool)?
    /// Whether all webhooks, services and nodes count as simulated. Those in a copy of another cluster are not its own.
    public var isIsolated = false
    /// If nil, every call fails.
    public var webhookClient: (any WebhookClient)?
    /// The paths of the kubeconfigs with the credentials for webhooks.
    public internal(set) var mutatingWebhookKubeconfig: String?
    public internal(set) var validatingWebhookKubeconfig: String?
    /// Defaults and exemptions of the plugin PodSecurity.
    public var podSecurity = PodSecurityConfiguration()

    /// What the plugin ResourceQuota lets objects use only if there is a quota for it.
    public var limitedResources: [LimitedResource] = []
    /// What the plugin DefaultTolerationSeconds adds to pods.
    public var defaultTolerations = DefaultTolerations()

    public init() {}

    /// Reads `--enable-admission-plugins` and `--disable-admission-plugins`.
    ///
    /// - Throws: ``Problem`` for an unknown name, or one in both lists.
    public init(enabling enabled: [String], disabling disabled: [String]) throws(Problem) {
        for name in enabled where !Self.knownPlugins.contains(name) {
            throw Problem(flag: "enable-admission-plugins", problem: "plugin \(name.quoted) is unknown")
        }
        for name in disabled where !Self.knownPlugins.contains(name) {
            throw Problem(flag: "disable-admission-plugins", problem: "plugin \(name.quoted) is unknown")
        }
        let both = Set(enabled).intersection(disabled).sorted()
        guard both.isEmpty else {
            throw Problem(
                flag: "enable-admission-plugins",
                problem: "and disable-admission-plugins overlap in [\(both.joined(separator: " "))]")
        }
        disabledPlugins = Set(disabled)
        enabledPlugins = Set(enabled)
    }

    func isEnabled(_ plugin: any AdmissionPlugin) -> Bool {
        plugin is any OptionalPlugin ? enabledPlugins.contains(plugin.name) : !disabledPlugins.contains(plugin.name)
    }

    /// An invalid flag.
    public struct Problem: Error, Equatable {
        /// Without dashes.
        public let flag: String
        public let problem: String

        public init(flag: String, problem: String) {
            self.flag = flag
            self.problem = problem
        }
    }

    /// All plugins, in the order in which they run.
    package static var plugins: [(name: String, isOnByDefault: Bool, isMutating: Bool, isConfigurable: Bool)] {
        Admission.plugins.map {
            ($0.name, !($0 is any OptionalPlugin), $0 is any MutatingPlugin, $0 is any ConfigurablePlugin)
        }
    }

    private static let knownPlugins: Set<String> = Set(Admission.plugins.map(\.name))
}
