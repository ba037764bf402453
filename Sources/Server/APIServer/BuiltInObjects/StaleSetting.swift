import APIClient
import APIErrors
import Encodings
import Kubernetes
import Wire

/// A value in an edited ConfigMap for nodes that contradicts the server.
public struct StaleSetting: Hashable, Sendable {
    /// In kube-system.
    public let configMap: String
    public let field: String
    /// Empty if the field is missing.
    public let value: String
    public let expected: String
}

extension KubeadmConfiguration {
    /// The ConfigMaps that ``staleSettings(in:)`` checks.
    static let checkedNames: [String] = ["kubeadm-config", "kube-proxy"]
    private static let shownBytesMax: Int = 256
    /// The first 16 bits of 169.254.0.0/16.
    private static let linkLocalPrefix: UInt32 = 0xA9FE

    func staleSettings(in map: CoreV1.ConfigMap) -> [StaleSetting] {
        let name = map.metadata.name
        func compare(_ field: String, _ value: String?, _ expected: String?) -> StaleSetting? {
            guard let value, let expected, value != expected else { return nil }
            let shown = String(decoding: value.utf8.prefix(Self.shownBytesMax), as: UTF8.self)
            return StaleSetting(configMap: name, field: field, value: shown, expected: expected)
        }
        guard name == "kube-proxy" else {
            let cluster = Self.document(map.data["ClusterConfiguration"])
            let endpoint = cluster?.text(at: "controlPlaneEndpoint") ?? ""
            return [
                compare("controlPlaneEndpoint", isStale(endpoint) ? endpoint : nil, Self.authority(of: server)),
                compare("serviceSubnet", cluster?.text(at: "networking", "serviceSubnet"), services.description),
                compare("podSubnet", cluster?.text(at: "networking", "podSubnet"), pods),
            ].compactMap { $0 }
        }
        let kubeconfig = Self.document(map.data["kubeconfig.conf"])
        let url = kubeconfig?.text(at: "clusters", "cluster", "server") ?? ""
        let tlsName = kubeconfig?.text(at: "clusters", "cluster", "tls-server-name") ?? ""
        return [
            compare("server", isStale(Self.authority(of: url), checksName: tlsName.isEmpty) ? url : nil, server),
            compare("clusterCIDR", Self.document(map.data["config.conf"])?.text(at: "clusterCIDR"), pods),
        ].compactMap { $0 }
    }

    /// Returns the kubelets' `clusterDNS` if the cluster has the Service kube-dns, and no Service has that address.
    ///
    /// A cache on each node, such as NodeLocal DNSCache, has a link-local IPv4 address or any IPv6 address.
    static func staleDNS(_ client: any APIClient) async throws(APIError) -> StaleSetting? {
        let found: StaleSetting
        do throws(APIError) {
            let dns = try await client.get(CoreV1.Service.self, namespace: namespace, name: "kube-dns")
            let map = try await client.get(CoreV1.ConfigMap.self, namespace: namespace, name: "kubelet-config")
            guard let expected = dns.spec.clusterIPs.first,
                case .map(let kubelet)? = document(map.data["kubelet"]),
                case .list(let addresses)? = kubelet["clusterDNS"], case .string(let value)? = addresses.first,
                value != expected, let number = IPAddress(value)?.ipv4, number >> 16 != linkLocalPrefix
            else { return nil }
            found = StaleSetting(configMap: "kubelet-config", field: "clusterDNS", value: value, expected: expected)
        } catch  where error.isNotFound || error.isUnreadableObject { return nil }
        do throws(APIError) {
            _ = try await client.get(NetworkingV1.IPAddress.self, name: found.value)
            return nil
        } catch  where error.isNotFound || error.isUnreadableObject { return error.isNotFound ? found : nil }
    }

    /// Whether `HOST:PORT` has an IP address of no member, or a DNS name that the serving certificate lacks.
    private func isStale(_ authority: String, checksName: Bool = true) -> Bool {
        guard !([server] + otherServers).contains("https://\(authority)") else { return false }
        let host: String = WebURL(lenient: "https://\(authority)")?.hostname ?? ""
        guard IPAddress(host) == nil else { return true }
        let name = host.split(separator: ".").joined(separator: ".")
        return checksName && !name.isEmpty && !isServerName(name)
    }

    /// Nil for a missing or malformed document, which kubeadm and kube-proxy report themselves.
    private static func document(_ text: String?) -> Value? { text.flatMap { try? Value(yaml: Array($0.utf8)) } }
}

extension Value {
    /// Follows the fields, and the first element of each list. Returns an empty text if there is none.
    fileprivate func text(at path: String...) -> String {
        var found = self
        for name in path {
            if case .list(let items) = found { found = items.first ?? .null }
            found = found.field(name)
        }
        return found.asString ?? ""
    }
}
