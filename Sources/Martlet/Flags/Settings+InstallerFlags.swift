import AuthorizationWebhooks
import CommandSupport
import ControlPlane
import KubeClient
import Posix
import Registry
import Transport
import Wire

extension Settings {
    /// Reads the flags of kube-apiserver that mostly installers set.
    mutating func readInstallerFlags(_ serve: Serve) throws(SettingError) {
        requestTimeout = try Duration(flag: "--request-timeout", serve.requests.requestTimeout)
        guard requestTimeout > .zero else {
            throw SettingError("--request-timeout", "takes a positive duration")
        }
        guard let recipeUse = RecipeUse(rawValue: serve.general.writeRecipes) else {
            throw SettingError("--write-recipes", "takes repeated, never or always")
        }
        self.recipeUse = recipeUse
        shutdownDelay =
            try Duration(flag: "--shutdown-delay-duration", serve.general.shutdownDelayDuration)
        guard ["lease", "master-count", "none"].contains(serve.network.endpointReconcilerType) else {
            throw SettingError("--endpoint-reconciler-type", "takes lease, master-count or none")
        }
        maintainsEndpoints = serve.network.endpointReconcilerType != "none"
        guard
            serve.network.kubernetesServiceNodePort == 0
                || nodePorts.ports.contains(serve.network.kubernetesServiceNodePort)
        else {
            throw SettingError("--kubernetes-service-node-port", "takes 0, or a port in \(nodePorts)")
        }
        serviceNodePort = serve.network.kubernetesServiceNodePort
        for text in serve.serving.tlsSniCertKey { try certificates.addNamed(text) }
        tokenWebhook = try serve.authentication.tokenWebhook(audiences: audiences)
        for override in serve.storage.etcdServersOverrides.split(separator: ",") {
            let resource: Substring = override.prefix { $0 != "#" }
            guard ["/events", "events.k8s.io/events"].contains(resource) else {
                throw SettingError(
                    "--etcd-servers-overrides", "is supported for events only: move \(resource) into the main etcd")
            }
            warnings.append(
                ("etcd", "--etcd-servers-overrides: events are kept in the etcd of --etcd-servers"))
        }
        clusterEgress = try serve.network.clusterEgress()
    }
}

extension ServerFlags.AuthenticationFlags {
    fileprivate func tokenWebhook(audiences: [String]) throws(SettingError) -> TokenWebhook? {
        guard let path = authenticationTokenWebhookConfigFile else { return nil }
        guard ["v1", "v1beta1"].contains(authenticationTokenWebhookVersion) else {
            throw SettingError("--authentication-token-webhook-version", "takes v1 or v1beta1")
        }
        let lifetime = try Duration(
            flag: "--authentication-token-webhook-cache-ttl", ifSet: authenticationTokenWebhookCacheTtl)
        do {
            return try TokenWebhook(
                Kubeconfig(path: path), version: authenticationTokenWebhookVersion, audiences: audiences,
                cacheLifetime: lifetime ?? .zero)
        } catch { throw SettingError("--authentication-token-webhook-config-file", "\(path): \(error)", file: path) }
    }
}

extension ServerFlags.NetworkFlags {
    func clusterEgress() throws(SettingError) -> (any TunnelProxy)? {
        guard let path = egressSelectorConfigFile else { return nil }
        do {
            let file: Value = try KubernetesFile(Files.read(path), at: path, .rejectsRepeatedKeys).value
            return try EgressFile.clusterProxy(in: file)
        } catch {
            throw SettingError("--egress-selector-config-file", "\(path): \(error)", file: path)
        }
    }
}
