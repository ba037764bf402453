import Encodings
import Kubernetes
import PKI
import Wire

/// What `kubeadm join` reads about a cluster: the ConfigMaps that `kubeadm init` makes, with values of this server.
///
/// They are made where they are missing, and follow the server's flags until another client changes their data.
///
/// - Source: cmd/kubeadm/app/phases/uploadconfig, phases/kubelet and phases/addons/proxy. What these would write but is
///   kubeadm's default is left out.
struct KubeadmConfiguration: Sendable {
    static let namespace = "kube-system"
    /// SHA-256 of the data that Martlet wrote.
    private static let annotation: String = "martlet.dev/written-data"
    /// The field manager of the server's own writes.
    private static let manager: String = "kube-apiserver"

    /// The server's URL for nodes.
    var server: String
    /// The URLs of the other members that are up. A stored one stays, so that an election changes nothing.
    var otherServers: [String] = []
    /// As `/version` has it: `v1.36.0+martlet`.
    let version: String
    let services: ServiceRange
    /// The range of pods; nil if nodes get no networks out of it.
    let pods: String?
    /// Whether nodes can verify the server under a DNS name.
    var isServerName: @Sendable (String) -> Bool = { _ in true }

    var objects: [BuiltInObject] {
        [
            map("kubeadm-config") { ["ClusterConfiguration": $0.clusterConfiguration] },
            map("kubelet-config") { ["kubelet": $0.kubeletConfiguration] },
            map("kube-proxy", labels: ["app": "kube-proxy"]) {
                ["config.conf": $0.proxyConfiguration, "kubeconfig.conf": $0.proxyKubeconfig]
            },
        ]
    }

    private func map(
        _ name: String, labels: [String: String] = [:], data: (KubeadmConfiguration) -> [String: String]
    ) -> BuiltInObject {
        let wanted = data(self)
        let alternatives = otherServers.map { url in
            var other = self
            other.server = url
            return data(other)
        }
        let new = CoreV1.ConfigMap {
            $0.metadata.namespace = Self.namespace
            $0.metadata.name = name
            $0.metadata.labels = labels
            $0.metadata.annotations = [Self.annotation: Self.digest(wanted)]
            $0.data = wanted
        }
        return BuiltInObject(
            new,
            revise: { stored in
                guard stored.data != wanted, !alternatives.contains(stored.data), Self.isUnedited(stored) else {
                    return
                }
                stored.data = wanted
                stored.metadata.annotations[Self.annotation] = Self.digest(wanted)
            })
    }

    /// Earlier versions wrote no digest. Their ConfigMaps have no other field manager than the server.
    private static func isUnedited(_ map: CoreV1.ConfigMap) -> Bool {
        if let written = map.metadata.annotations[annotation] { return written == digest(map.data) }
        return map.metadata.managedFields.map(\.manager) == [manager]
    }

    private static func digest(_ data: [String: String]) -> String {
        SHA256.hexDigest(data.sorted { $0.key < $1.key }.flatMap { Array("\($0.key)\0\($0.value)\0".utf8) })
    }

    /// Returns `HOST:PORT` of `https://HOST:PORT`.
    static func authority(of url: String) -> String { WebURL(lenient: url)?.host ?? "" }

    private var clusterConfiguration: String {
        """
        apiVersion: kubeadm.k8s.io/v1beta4
        clusterName: kubernetes
        controlPlaneEndpoint: "\(Self.authority(of: server))"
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
