import ArgumentParser
import Registry
import Validation

/// The groups of flags that ``Settings`` reads itself. Each is a section of `--help-all`.
extension ServerFlags {
    struct StorageFlags: ParsableArguments {
        @Option(
            help: "Accepted for events only, as in /events#URL. Martlet keeps events in the etcd of --etcd-servers.")
        var etcdServersOverrides: String = ""
        @Option(help: "File with an EncryptionConfiguration: resources to encrypt at rest, and the keys.")
        var encryptionProviderConfig: String?
        @Option(help: "Whether to reload --encryption-provider-config when the file changes.")
        var encryptionProviderConfigAutomaticReload = false
        @Option(
            help: ArgumentHelp(
                "Interval of compaction: earlier revisions can be read and watched for at least this long. 0"
                    + " disables compaction."))
        var etcdCompactionInterval = "5m"
        @Option(
            help: ArgumentHelp(
                "Size limit of the store in bytes. Above it, writes that grow the store are rejected. 0: half of"
                    + " the machine's memory, at most a third of the disk, but at least twice the size at startup."
                    + " Negative: no limit."))
        var quotaBackendBytes = 0
        @Option(
            help: ArgumentHelp(
                "Disables fsync. For tests only: a power failure or a crash of the machine can damage data."))
        var unsafeNoFsync = false
        @Option(help: "How long to retain an event after its last update; 0 for no limit.")
        var eventTtl = "1h"
    }

    struct ServingFlags: ParsableArguments {
        @Option(help: "PEM file with the serving certificate. Default: one issued by the cluster's CA.")
        var tlsCertFile: String?
        @Option(help: "PEM file with the private key of --tls-cert-file.")
        var tlsPrivateKeyFile: String?
        @Option(
            help: ArgumentHelp(
                "CERT,KEY or CERT,KEY:NAME,*.DOMAIN: a serving certificate for these SNI names, by default the"
                    + " names in the certificate. May be repeated."))
        var tlsSniCertKey: [String] = []
    }

    struct NetworkFlags: ParsableArguments {
        @Option(help: "IP address to advertise to pods and other machines. Default: an address of this machine.")
        var advertiseAddress: String?
        @Option(
            help: ArgumentHelp(
                "Service CIDR, or one per IP family: 10.0.0.0/16,fd00::/112. Default: 10.0.0.0/16, or another"
                    + " range if this machine has a route into it and no nodes are simulated. After the"
                    + " first start, you can only add a second family."))
        var serviceClusterIpRange: String?
        @Option(help: "Range of node ports. Services keep the ports that they were allocated from an earlier range.")
        var serviceNodePortRange = NodePortRange.standard.description
        @Option(help: "lease and master-count maintain the endpoints of the kubernetes Service; none does not.")
        var endpointReconcilerType: String = "lease"
        @Option(help: "Node port of the kubernetes Service when it is created; 0 for a Service of type ClusterIP.")
        var kubernetesServiceNodePort: Int = 0
        @Option(help: "File with an EgressSelectorConfiguration, which names a proxy to nodes, pods and Services.")
        var egressSelectorConfigFile: String?
    }

    struct AuthenticationFlags: ParsableArguments {
        @Option(help: "CSV file of static bearer tokens, with lines token,user,uid,\"group,...\".")
        var tokenAuthFile: String?
        @Option(help: "PEM file of additional CAs for client certificates.")
        var clientCaFile: String?
        @Option(help: "Kubeconfig file that defines the webhook for token authentication.")
        var authenticationTokenWebhookConfigFile: String?
        @Option(help: "API version of the TokenReviews for the webhook: v1 or v1beta1.")
        var authenticationTokenWebhookVersion: String = "v1beta1"
        @Option(help: "How long to cache the token webhook's responses.")
        var authenticationTokenWebhookCacheTtl: String = "2m"
        @Option(help: "Whether to accept bootstrap tokens, which authenticate new nodes.")
        var enableBootstrapTokenAuth = true
        @Option(help: "Whether to accept requests without credentials, as the user system:anonymous. Default: true.")
        var anonymousAuth: Bool?
        @Option(
            help: ArgumentHelp(
                "File with an AuthenticationConfiguration: OpenID Connect issuers, their claim mappings, and anonymous"
                    + " requests."))
        var authenticationConfig: String?
    }

    struct ServiceAccountFlags: ParsableArguments {
        @Option(help: "PEM file of additional public keys that verify service account tokens. May be repeated.")
        var serviceAccountKeyFile: [String] = []
        @Option(help: "PEM file with the private key that signs service account tokens. Default: pki/sa.key.")
        var serviceAccountSigningKeyFile: String?
        @Option(
            help: ArgumentHelp(
                "Issuer of service account tokens. Default: \(ServerFlags.standardIssuer). May be repeated: the"
                    + " first issuer is used for new tokens, and all are accepted."))
        var serviceAccountIssuer: [String] = []
        @Option(help: "Comma-separated audiences. A token must have at least one of them. Default: the issuers.")
        var apiAudiences = ""
        @Option(help: "JWKS URI to publish in /.well-known/openid-configuration. Default: a URL of this server.")
        var serviceAccountJwksUri: String?
    }

    struct AdmissionFlags: ParsableArguments {
        @Option(help: "Whether pods can have privileged containers and Windows HostProcess containers.")
        var allowPrivileged: Bool = true
        @Option(help: "Comma-separated list of admission plugins to enable in addition to the default ones.")
        var enableAdmissionPlugins = ""
        @Option(help: "Comma-separated list of admission plugins to disable.")
        var disableAdmissionPlugins = ""
        @Option(help: "tolerationSeconds of the not-ready toleration that is added to pods without one.")
        var defaultNotReadyTolerationSeconds = DefaultTolerations().notReadySeconds
        @Option(help: "tolerationSeconds of the unreachable toleration that is added to pods without one.")
        var defaultUnreachableTolerationSeconds = DefaultTolerations().unreachableSeconds
        @Option(help: "File with an AdmissionConfiguration, which configures admission plugins such as PodSecurity.")
        var admissionControlConfigFile: String?
        @Option(
            help: ArgumentHelp(
                "Whether to skip webhooks whose ready pods this server simulates, with a warning to the client."
                    + " Simulated nodes run no containers, so calls to such webhooks would fail."))
        var skipSimulatedWebhooks = true
    }

    struct RequestFlags: ParsableArguments {
        @Option(help: "Timeout of requests, except for watches, logs and connections to pods.")
        var requestTimeout: String = "1m"
        @Option(
            help: ArgumentHelp(
                "Whether to enable API Priority and Fairness. Without it, reads and writes each have a"
                    + " concurrency limit."))
        var enablePriorityAndFairness = true
        @Option(
            help: ArgumentHelp(
                "Added to --max-mutating-requests-inflight to give the server's concurrency limit; no limit if"
                    + " both are 0. Without priority and fairness, the limit for reads, or 0 for none."))
        var maxRequestsInflight = 400
        @Option(
            help: ArgumentHelp(
                "Added to --max-requests-inflight to give the server's concurrency limit; no limit if both are 0."
                    + " Without priority and fairness, the limit for writes, or 0 for none."))
        var maxMutatingRequestsInflight = 200
    }

    struct KubeletFlags: ParsableArguments {
        @Option(help: "PEM file with the client certificate for kubelets. Default: one issued by the cluster's CA.")
        var kubeletClientCertificate: String?
        @Option(help: "PEM file with the private key of --kubelet-client-certificate.")
        var kubeletClientKey: String?
        @Option(help: "PEM file of CAs that verify kubelets' serving certificates. Without it, they are not verified.")
        var kubeletCertificateAuthority: String?
        @Option(help: "Node address types for connections to kubelets, in order of preference.")
        var kubeletPreferredAddressTypes = "InternalIP,ExternalIP,Hostname"
    }

    struct GeneralFlags: ParsableArguments {
        @Option(help: "Directory with the shared libraries of scheduling strategies.")
        var pluginDir: String?
        @Option(help: "Comma-separated list of components to disable: controllers, scheduler, cloud.")
        var disable = ""
        @Option(help: "How long to keep serving after SIGTERM while /readyz fails, so that load balancers can react.")
        var shutdownDelayDuration: String = "0s"
        @Option(
            help: "When a write reuses the checks of a similar one: repeated, never, or always (slower, for tests).")
        var writeRecipes: String = RecipeUse.repeated.rawValue
        @Option(
            help: ArgumentHelp(
                "API versions and resources to enable or disable, such as batch/v1/cronjobs=false. Alpha and beta"
                    + " versions also require their feature gate."))
        var runtimeConfig = ""
        @Option(
            name: [.long, .customLong("logging-format")], help: "Format of the log on standard error: text or json.")
        var logFormat = "text"
    }
}
