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
    @Option(help: "Time after which a request that is no watch, log or connection to a pod fails.")
    var requestTimeout: String = "1m"
    @Option(help: "Time after SIGTERM for which /readyz fails while requests are still served, for load balancers.")
    var shutdownDelayDuration: String = "0s"
    @Option(help: "When a write reuses the checks of a similar one: repeated, never, or always (slower, for tests).")
    var writeRecipes: String = RecipeUse.repeated.rawValue
    @Option(
        help: ArgumentHelp(
            "CERT,KEY or CERT,KEY:NAME,*.DOMAIN: a serving certificate for clients that ask for these names, by default"
                + " the certificate's own. May be repeated."))
    var tlsSniCertKey: [String] = []
    @Option(
        help: "none leaves the endpoints of the Service kubernetes to others. lease and master-count maintain them.")
    var endpointReconcilerType: String = "lease"
    @Option(help: "Kubeconfig file that defines a server which reviews unknown bearer tokens.")
    var authenticationTokenWebhookConfigFile: String?
    @Option(help: "Version of the TokenReviews for that server: v1 or v1beta1.")
    var authenticationTokenWebhookVersion: String = "v1beta1"
    @Option(help: "Time for which that server's responses are cached.")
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
        } catch { throw SettingError("--authentication-token-webhook-config-file", "\(path): \(error)") }
    }

    func clusterEgress() throws(SettingError) -> (any TunnelProxy)? {
        guard let path = egressSelectorConfigFile else { return nil }
        do { return try EgressFile.clusterProxy(in: try Value(yaml: Files.read(path))) } catch {
            throw SettingError("--egress-selector-config-file", "\(path): \(error)")
        }
    }
}
