import ArgumentParser
import Kubernetes

/// The flags of every command that runs a control plane.
struct ServerFlags: ParsableArguments {
    static let standardIssuer = "https://kubernetes.default.svc"

    @OptionGroup(title: "Store", visibility: .advanced) var storage: StorageFlags
    @OptionGroup(title: "etcd", visibility: .advanced) var etcd: EtcdFlags
    @OptionGroup(title: "TLS", visibility: .advanced) var serving: ServingFlags
    @OptionGroup(title: "TLS", visibility: .advanced) var tls: TLSFlags
    @OptionGroup(title: "Network", visibility: .advanced) var endpoint: EndpointFlags
    @OptionGroup(title: "Network", visibility: .advanced) var network: NetworkFlags
    @OptionGroup(title: "Authentication", visibility: .advanced) var authentication: AuthenticationFlags
    @OptionGroup(title: "OpenID Connect", visibility: .advanced) var openID: OpenIDFlags
    @OptionGroup(title: "Service accounts", visibility: .advanced) var serviceAccounts: ServiceAccountFlags
    @OptionGroup(title: "Service accounts", visibility: .advanced) var tokenLifetime: TokenLifetimeFlags
    @OptionGroup(title: "Authorization", visibility: .advanced) var authorization: AuthorizationFlags
    @OptionGroup(title: "Admission", visibility: .advanced) var admission: AdmissionFlags
    @OptionGroup(title: "Request limits", visibility: .advanced) var requests: RequestFlags
    @OptionGroup(title: "Audit log", visibility: .advanced) var audit: AuditFlags
    @OptionGroup(title: "Audit webhook", visibility: .advanced) var auditWebhook: AuditWebhookFlags
    @OptionGroup(title: "Kubelets", visibility: .advanced) var kubelets: KubeletFlags
    @OptionGroup(title: "Extension API servers", visibility: .advanced) var frontProxy: FrontProxyFlags
    @OptionGroup(title: "Controllers", visibility: .advanced) var controllers: ControllerFlags
    @OptionGroup(title: "Simulated nodes", visibility: .advanced(exceptIn: "dev")) var nodes: SimulatedNodeFlags
    @OptionGroup(title: "Server", visibility: .advanced) var general: GeneralFlags

    @Option(
        help: ArgumentHelp(
            "Kubernetes v\(KubernetesVersion.series) feature gates: A=true,B=false."
                + " A gate that Martlet cannot change is rejected.",
            valueName: "list", visibility: .advanced(exceptIn: "dev")))
    var featureGates = ""
    @Option(
        help: ArgumentHelp(
            "YAML file with flag values (the command line takes precedence), a KubeSchedulerConfiguration, or"
                + " both.", valueName: "file"))
    var config: String?
    @Option(
        help: ArgumentHelp(
            "Comma-separated URLs of an existing etcd to use instead of the built-in store.", valueName: "urls",
            visibility: .advanced(exceptIn: "serve")))
    var etcdServers: String?
    @Option(name: .shortAndLong, help: "Log verbosity, 0 to 9.")
    var v = 0
}
