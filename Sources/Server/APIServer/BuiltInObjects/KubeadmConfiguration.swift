import Kubernetes
import Wire

/// What `kubeadm join` reads about a cluster: the ConfigMaps that `kubeadm init` makes, with values of this server.
///
/// They are made where they are missing, and never changed: an operator's own stay, and so do those that were made
/// with other flags of the server. Whoever wants the present values deletes a ConfigMap, and it is made again.
///
/// - Source: cmd/kubeadm/app/phases/uploadconfig, phases/kubelet and phases/addons/proxy. What these would write but is
///   kubeadm's default is left out.
struct KubeadmConfiguration {
    static let namespace = "kube-system"

    /// The server's URL for nodes.
    let server: String
    /// As `/version` has it: `v1.36.0+martlet`.
    let version: String
    let services: ServiceRange
    /// The range of pods; nil if nodes get no networks out of it.
    let pods: String?

    var objects: [BuiltInObject] {
        [
            map("kubeadm-config", ["ClusterConfiguration": clusterConfiguration]),
            map("kubelet-config", ["kubelet": kubeletConfiguration]),
            map(
                "kube-proxy", ["config.conf": proxyConfiguration, "kubeconfig.conf": proxyKubeconfig],
                labels: ["app": "kube-proxy"]),
        ]
    }

    private func map(_ name: String, _ data: [String: String], labels: [String: String] = [:]) -> BuiltInObject {
        BuiltInObject(
            CoreV1.ConfigMap {
                ($0.metadata.namespace, $0.metadata.name) = (Self.namespace, name)
                ($0.metadata.labels, $0.data) = (labels, data)
            })
    }

    private var clusterConfiguration: String {
        """
        apiVersion: kubeadm.k8s.io/v1beta4
        clusterName: kubernetes
        controlPlaneEndpoint: "\(server.drop { $0 != "/" }.dropFirst(2))"
        kind: ClusterConfiguration
        kubernetesVersion: \(version.prefix { $0 != "+" })
        networking:
          dnsDomain: cluster.local
          serviceSubnet: \(services)
        \(pods.map { "  podSubnet: \($0)\n" } ?? "")
        """
    }

    private var kubeletConfiguration: String {
        """
        apiVersion: kubelet.config.k8s.io/v1beta1
        authentication:
          anonymous:
            enabled: false
          webhook:
            enabled: true
          x509:
            clientCAFile: /etc/kubernetes/pki/ca.crt
        authorization:
          mode: Webhook
        cgroupDriver: systemd
        \(dnsAddress.map { "clusterDNS:\n- \($0)\n" } ?? "")clusterDomain: cluster.local
        healthzBindAddress: 127.0.0.1
        healthzPort: 10248
        kind: KubeletConfiguration
        rotateCertificates: true
        staticPodPath: /etc/kubernetes/manifests

        """
    }

    private var proxyConfiguration: String {
        """
        apiVersion: kubeproxy.config.k8s.io/v1alpha1
        bindAddress: 0.0.0.0
        clientConnection:
          kubeconfig: /var/lib/kube-proxy/kubeconfig.conf
        \(pods.map { "clusterCIDR: \($0)\n" } ?? "")kind: KubeProxyConfiguration

        """
    }

    private var proxyKubeconfig: String {
        """
        apiVersion: v1
        kind: Config
        clusters:
        - cluster:
            certificate-authority: /var/run/secrets/kubernetes.io/serviceaccount/ca.crt
            server: \(server)
          name: default
        contexts:
        - context:
            cluster: default
            namespace: default
            user: default
          name: default
        current-context: default
        users:
        - name: default
          user:
            tokenFile: /var/run/secrets/kubernetes.io/serviceaccount/token

        """
    }

    /// The tenth address of services, which kubeadm gives to the cluster's DNS; nil if the range has fewer.
    private var dnsAddress: String? { services.address(10) }
}
