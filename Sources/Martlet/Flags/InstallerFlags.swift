import ArgumentParser
import AuthorizationWebhooks
import ControlPlane
import KubeClient
import Posix
import Registry
import Transport
import Wire

/// Flags of kube-apiserver that mostly installers set.
struct InstallerFlags: ParsableArguments {
    @Option(help: "Timeout of requests, except for watches, logs and connections to pods.")
    var requestTimeout: String = "1m"
    @Option(help: "How long to keep serving after SIGTERM while /readyz fails, so that load balancers can react.")
    var shutdownDelayDuration: String = "0s"
    @Option(help: "When a write reuses the checks of a similar one: repeated, never, or always (slower, for tests).")
    var writeRecipes: String = RecipeUse.repeated.rawValue
    /// Has no effect, but released versions took it.
    @Option(help: .private)
    var onePassCreates: Bool = true
    @Option(
        help: ArgumentHelp(
            "CERT,KEY or CERT,KEY:NAME,*.DOMAIN: a serving certificate for these SNI names, by default the"
                + " names in the certificate. May be repeated."))
    var tlsSniCertKey: [String] = []
    @Option(help: "lease and master-count maintain the endpoints of the kubernetes Service; none does not.")
    var endpointReconcilerType: String = "lease"
    @Option(help: "Node port of the kubernetes Service when it is created; 0 for a Service of type ClusterIP.")
    var kubernetesServiceNodePort: Int = 0
    @Option(help: "Kubeconfig file that defines the webhook for token authentication.")
    var authenticationTokenWebhookConfigFile: String?
    @Option(help: "API version of the TokenReviews for the webhook: v1 or v1beta1.")
    var authenticationTokenWebhookVersion: String = "v1beta1"
    @Option(help: "How long to cache the token webhook's responses.")
    var authenticationTokenWebhookCacheTtl: String = "2m"
    @Option(help: "Accepted for events only, as in /events#URL. Martlet keeps events in the etcd of --etcd-servers.")
    var etcdServersOverrides: String = ""
    @Option(help: "File with an EgressSelectorConfiguration, which names a proxy to nodes, pods and Services.")
    var egressSelectorConfigFile: String?

    func apply(to settings: inout Settings) throws(SettingError) {
        settings.requestTimeout = try Settings.duration(requestTimeout, flag: "--request-timeout") ?? .zero
        guard settings.requestTimeout > .zero else {
            throw SettingError("--request-timeout", "takes a positive duration")
        }
        guard let recipeUse = RecipeUse(rawValue: writeRecipes) else {
            throw SettingError("--write-recipes", "takes repeated, never or always")
        }
        settings.recipeUse = recipeUse
        settings.shutdownDelay =
            try Settings.duration(shutdownDelayDuration, flag: "--shutdown-delay-duration") ?? .zero
        guard ["lease", "master-count", "none"].contains(endpointReconcilerType) else {
            throw SettingError("--endpoint-reconciler-type", "takes lease, master-count or none")
        }
        settings.maintainsEndpoints = endpointReconcilerType != "none"
        guard kubernetesServiceNodePort == 0 || settings.nodePorts.ports.contains(kubernetesServiceNodePort) else {
            throw SettingError("--kubernetes-service-node-port", "takes 0, or a port in \(settings.nodePorts)")
        }
        settings.serviceNodePort = kubernetesServiceNodePort
        for text in tlsSniCertKey { try settings.certificates.addNamed(text) }
        settings.tokenWebhook = try tokenWebhook(audiences: settings.audiences)
        for override in etcdServersOverrides.split(separator: ",") {
            let resource: Substring = override.prefix { $0 != "#" }
            guard ["/events", "events.k8s.io/events"].contains(resource) else {
                throw SettingError(
                    "--etcd-servers-overrides", "is supported for events only: move \(resource) into the main etcd")
            }
            settings.warnings.append(
                ("etcd", "--etcd-servers-overrides: events are kept in the etcd of --etcd-servers"))
        }
        settings.clusterEgress = try clusterEgress()
    }

    private func tokenWebhook(audiences: [String]) throws(SettingError) -> TokenWebhook? {
        guard let path = authenticationTokenWebhookConfigFile else { return nil }
        guard ["v1", "v1beta1"].contains(authenticationTokenWebhookVersion) else {
            throw SettingError("--authentication-token-webhook-version", "takes v1 or v1beta1")
        }
        let lifetime = try Settings.duration(
            authenticationTokenWebhookCacheTtl, flag: "--authentication-token-webhook-cache-ttl")
        do {
            return try TokenWebhook(
                Kubeconfig(path: path), version: authenticationTokenWebhookVersion, audiences: audiences,
                cacheLifetime: lifetime ?? .zero)
        } catch { throw SettingError("--authentication-token-webhook-config-file", "\(path): \(error)", file: path) }
    }

    func clusterEgress() throws(SettingError) -> (any TunnelProxy)? {
        guard let path = egressSelectorConfigFile else { return nil }
        do { return try EgressFile.clusterProxy(in: try Value(yaml: Files.read(path))) } catch {
            throw SettingError("--egress-selector-config-file", "\(path): \(error)", file: path)
        }
    }
}
