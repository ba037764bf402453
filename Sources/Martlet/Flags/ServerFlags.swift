import ArgumentParser
import Registry
import Validation

/// The flags of every command that runs a control plane.
struct ServerFlags: ParsableArguments {
    static let standardIssuer = "https://kubernetes.default.svc"

    @Option(help: "Directory with the libraries of scheduling strategies.")
    var pluginDir: String?
    @Option(help: "Comma-separated list of components to disable: controllers, scheduler, cloud.")
    var disable = ""
    @Option(help: "CSV file of static bearer tokens, with lines token,user,uid,\"group,...\".")
    var tokenAuthFile: String?
    @Option(help: "PEM file of additional CAs for client certificates.")
    var clientCaFile: String?
    @Option(help: "PEM file with the serving certificate. Default: one issued by the cluster's CA.")
    var tlsCertFile: String?
    @Option(help: "PEM file with the private key of --tls-cert-file.")
    var tlsPrivateKeyFile: String?
    @OptionGroup var tls: TLSFlags
    @OptionGroup var endpoint: EndpointFlags
    @Option(help: "PEM file with the client certificate for kubelets. Default: one issued by the cluster's CA.")
    var kubeletClientCertificate: String?
    @Option(help: "PEM file with the private key of --kubelet-client-certificate.")
    var kubeletClientKey: String?
    @Option(help: "PEM file of CAs that verify kubelets' serving certificates. Without it, they are not verified.")
    var kubeletCertificateAuthority: String?
    @OptionGroup(title: "Extension API servers")
    var frontProxy: FrontProxyFlags
    @Option(help: "IP address at which pods and other machines reach this server. Default: one of the machine's.")
    var advertiseAddress: String?
    @Option(help: "Node address types for connections to kubelets, in order of preference.")
    var kubeletPreferredAddressTypes = "InternalIP,ExternalIP,Hostname"
    @Option(help: "PEM file of additional public keys that verify service account tokens. May be repeated.")
    var serviceAccountKeyFile: [String] = []
    @Option(help: "PEM file with the private key that signs service account tokens. Default: pki/sa.key.")
    var serviceAccountSigningKeyFile: String?
    @Option(
        help: ArgumentHelp(
            "Issuer of service account tokens. Default: \(ServerFlags.standardIssuer). May be repeated: the first one"
                + " issues tokens, and tokens of all are accepted."))
    var serviceAccountIssuer: [String] = []
    @Option(help: "Comma-separated audiences, one of which a token needs for this server. Default: the issuers.")
    var apiAudiences = ""
    @Option(
        help: ArgumentHelp(
            "URL of the public keys of service account tokens, published in /.well-known/openid-configuration."
                + " Default: a URL of this server."))
    var serviceAccountJwksUri: String?
    @OptionGroup var tokenLifetime: TokenLifetimeFlags
    @Option(
        help: ArgumentHelp(
            "Range of cluster IPs, or one of each family: 10.0.0.0/16,fd00::/112. Default: 10.0.0.0/16. After the first"
                + " start, only a second family can be added."))
    var serviceClusterIpRange: String?
    @Option(help: "Range of node ports. Services keep ports that they got from an earlier range.")
    var serviceNodePortRange = NodePortRange.standard.description
    @OptionGroup var installer: InstallerFlags
    @OptionGroup(title: "Audit log")
    var audit: AuditFlags
    @OptionGroup(title: "Audit webhook")
    var auditWebhook: AuditWebhookFlags
    @OptionGroup(title: "Controllers")
    var controllers: ControllerFlags
    @OptionGroup var nodes: SimulatedNodeFlags
    @Option(help: "Whether to accept bootstrap tokens, which authenticate new nodes.")
    var enableBootstrapTokenAuth = true
    @OptionGroup(title: "OpenID Connect")
    var openID: OpenIDFlags
    @OptionGroup(title: "Authorization")
    var authorization: AuthorizationFlags
    @Option(help: "Whether to accept requests without credentials, as the user system:anonymous. Default: true.")
    var anonymousAuth: Bool?
    @Option(
        help: ArgumentHelp(
            "File with an AuthenticationConfiguration: OpenID Connect issuers, their claim mappings, and anonymous"
                + " requests."))
    var authenticationConfig: String?
    @Option(help: "Comma-separated list of admission plugins to enable in addition to the default ones.")
    var enableAdmissionPlugins = ""
    @Option(help: "Comma-separated list of admission plugins to disable.")
    var disableAdmissionPlugins = ""
    @Option(help: "Seconds that pods stay on a node that is not ready, if they have no such toleration.")
    var defaultNotReadyTolerationSeconds = DefaultTolerations().notReadySeconds
    @Option(help: "Seconds that pods stay on a node that is unreachable, if they have no such toleration.")
    var defaultUnreachableTolerationSeconds = DefaultTolerations().unreachableSeconds
    @Option(help: "File with an EncryptionConfiguration: resources to encrypt at rest, and the keys.")
    var encryptionProviderConfig: String?
    @Option(help: "Whether to reload --encryption-provider-config when the file changes.")
    var encryptionProviderConfigAutomaticReload = false
    @Option(help: "File with an AdmissionConfiguration: the defaults and exemptions of PodSecurity.")
    var admissionControlConfigFile: String?
    @Option(
        help: ArgumentHelp(
            "Whether to skip webhooks whose pods are all on simulated nodes, with a warning to the client. Simulated"
                + " nodes run no containers, so that calls of such webhooks fail."))
    var skipSimulatedWebhooks = true
    @Option(
        help: ArgumentHelp(
            "Whether FlowSchemas and PriorityLevelConfigurations divide the server among clients. Otherwise, reads and"
                + " writes have a limit each."))
    var enablePriorityAndFairness = true
    @Option(
        help: ArgumentHelp(
            "Together with --max-mutating-requests-inflight the number of requests that are executed at a time, or no"
                + " limit if both are 0. Without priority and fairness, the number of reads, or 0 for no limit."))
    var maxRequestsInflight = 400
    @Option(
        help: ArgumentHelp(
            "Together with --max-requests-inflight the number of requests that are executed at a time, or no limit if"
                + " both are 0. Without priority and fairness, the number of writes, or 0 for no limit."))
    var maxMutatingRequestsInflight = 200
    @Option(
        help: ArgumentHelp(
            "Feature gates to set, such as A=true,B=false. GenericWorkload and GangScheduling are off by default; others"
                + " cannot be changed."))
    var featureGates = ""
    @Option(
        help: ArgumentHelp(
            "API versions to enable, such as scheduling.k8s.io/v1alpha2=true, which also requires the feature gate"
                + " GenericWorkload."))
    var runtimeConfig = ""
    @Option(
        help: ArgumentHelp(
            "YAML file with a map from flag names without dashes to values, a KubeSchedulerConfiguration, or both as"
                + " separate documents."))
    var config: String?
    @Option(
        help: ArgumentHelp(
            "Comma-separated URLs of the etcd of an existing cluster, which takes the place of the store's own log."))
    var etcdServers: String?
    @OptionGroup(title: "etcd")
    var etcd: EtcdFlags
    @Option(help: "Minimum time for which earlier versions can be read and watched; 0 disables compaction.")
    var etcdCompactionInterval = "5m"
    @Option(
        help: ArgumentHelp(
            "Size limit of the store in bytes. Above it, writes that enlarge the store are refused. 0: half of the"
                + " machine's memory, or twice the size at the start if that is more. Negative: no limit."))
    var quotaBackendBytes = 0
    @Option(
        help: ArgumentHelp(
            "Disables fsync. For tests only: a power failure or a crash of the machine can damage data."))
    var unsafeNoFsync = false
    @Option(help: "Time after its last change at which an event is deleted; 0 for never.")
    var eventTtl = "1h"
    @Option(name: [.long, .customLong("logging-format")], help: "Format of the log on standard error: text or json.")
    var logFormat = "text"
    @Option(name: .shortAndLong, help: "Log verbosity, 0 to 9.")
    var v = 0
}
