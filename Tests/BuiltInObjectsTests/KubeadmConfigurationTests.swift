import APIClient
import Authorization
import FakeAPI
import Kubernetes
import Registry
import Testing
import Wire

@testable import BuiltInObjects

@Suite("What kubeadm join reads")
struct KubeadmConfigurationTests {
    private static func maps(services: String, pods: String? = nil) throws -> [String: CoreV1.ConfigMap] {
        let configuration = KubeadmConfiguration(
            server: "https://[2001:db8::1]:6443", version: "v1.36.0+martlet",
            services: try #require(ServiceRange(services)), pods: pods)
        let maps = configuration.objects.compactMap { CoreV1.ConfigMap($0.object) }
        return Dictionary(uniqueKeysWithValues: maps.map { ($0.metadata.name, $0) })
    }

    private static func values(_ map: CoreV1.ConfigMap?, _ key: String) throws -> ValueMap {
        guard case .map(let values) = try Value(yaml: Array(try #require(map?.data[key]).utf8)) else {
            Issue.record("\(key) has no fields")
            return ValueMap()
        }
        return values
    }

    @Test("fits this server")
    func values() throws {
        let maps = try Self.maps(services: "10.96.0.0/16", pods: "10.244.0.0/16")
        let cluster = try Self.values(maps["kubeadm-config"], "ClusterConfiguration")
        #expect(cluster["controlPlaneEndpoint"] == .string("[2001:db8::1]:6443"))
        #expect(cluster["kubernetesVersion"] == .string("v1.36.0"))
        #expect(
            cluster["networking"]
                == .map(
                    ValueMap([
                        ("dnsDomain", .string("cluster.local")), ("serviceSubnet", .string("10.96.0.0/16")),
                        ("podSubnet", .string("10.244.0.0/16")),
                    ])))
        let kubelet = try Self.values(maps["kubelet-config"], "kubelet")
        #expect(kubelet["clusterDNS"] == .list([.string("10.96.0.10")]))
        #expect(kubelet["clusterDomain"] == .string("cluster.local"))
        #expect(
            try Self.values(maps["kube-proxy"], "config.conf")["clusterCIDR"] == .string("10.244.0.0/16"))
        let kubeconfig = try #require(maps["kube-proxy"]?.data["kubeconfig.conf"])
        #expect(kubeconfig.contains("server: https://[2001:db8::1]:6443\n"))
    }

    @Test("has both families of addresses")
    func families() throws {
        let maps = try Self.maps(services: "fd00::/112,10.96.0.0/16", pods: "fd01::/56,10.244.0.0/16")
        let cluster = try Self.values(maps["kubeadm-config"], "ClusterConfiguration")
        guard case .map(let network)? = cluster["networking"] else { throw KubeadmConfigurationError() }
        #expect(network["serviceSubnet"] == .string("fd00::/112,10.96.0.0/16"))
        #expect(try Self.values(maps["kubelet-config"], "kubelet")["clusterDNS"] == .list([.string("fd00::a")]))
    }

    private struct KubeadmConfigurationError: Error {}

    @Test("leaves out what the cluster does not have")
    func missing() throws {
        let maps = try Self.maps(services: "10.0.0.0/29")
        let cluster = try Self.values(maps["kubeadm-config"], "ClusterConfiguration")
        #expect(
            cluster["networking"]
                == .map(
                    ValueMap([("dnsDomain", .string("cluster.local")), ("serviceSubnet", .string("10.0.0.0/29"))])))
        #expect(try Self.values(maps["kubelet-config"], "kubelet")["clusterDNS"] == nil)
        #expect(try Self.values(maps["kube-proxy"], "config.conf")["clusterCIDR"] == nil)
    }

    @Test("leaves an operator's own, and is made again after a deletion")
    func kept() async throws {
        let api = FakeAPI(time: ManualTime())
        let configuration = KubeadmConfiguration(
            server: "https://192.0.2.1:6443", version: "v1.36.0", services: try #require(ServiceRange("10.0.0.0/16")),
            pods: nil)
        let own = CoreV1.ConfigMap {
            ($0.metadata.namespace, $0.metadata.name) = ("kube-system", "kubeadm-config")
            $0.data = ["ClusterConfiguration": "own"]
        }
        _ = try await api.create(own)
        for object in configuration.objects { try await api.ensure(object) }
        let kept = try await api.get(CoreV1.ConfigMap.self, namespace: "kube-system", name: "kubeadm-config")
        #expect(kept.data == own.data)
        try await api.delete(CoreV1.ConfigMap.self, namespace: "kube-system", name: "kubeadm-config")
        for object in configuration.objects { try await api.ensure(object) }
        let made = try await api.get(CoreV1.ConfigMap.self, namespace: "kube-system", name: "kubeadm-config")
        #expect(made.data["ClusterConfiguration"]?.contains("192.0.2.1:6443") == true)
    }

    private static func configuration(_ host: String, others: [String] = []) -> KubeadmConfiguration {
        KubeadmConfiguration(
            server: "https://\(host):6443", otherServers: others.map { "https://\($0):6443" }, version: "v1.36.0",
            services: .standard, pods: "10.244.0.0/16")
    }

    private static func follows(_ stored: CoreV1.ConfigMap, _ configuration: KubeadmConfiguration) -> Bool {
        configuration.objects[0].correction(stored.tree) != nil
    }

    @Test("follows the server until it is edited")
    func following() throws {
        var stored = try #require(CoreV1.ConfigMap(Self.configuration("192.0.2.1").objects[0].object))
        let moved = Self.configuration("192.0.2.2")
        #expect(Self.follows(stored, moved))
        #expect(!Self.follows(stored, Self.configuration("192.0.2.1")))
        #expect(!Self.follows(stored, Self.configuration("192.0.2.2", others: ["192.0.2.1"])))
        stored.data["own"] = ""
        #expect(!Self.follows(stored, moved))
    }

    @Test(
        "takes over what an earlier version wrote",
        arguments: [["kube-apiserver"], ["kube-apiserver", "kubectl-edit"], ["kubeadm"], []] as [[String]])
    func earlier(managers: [String]) throws {
        var stored = try #require(CoreV1.ConfigMap(Self.configuration("192.0.2.1").objects[0].object))
        stored.metadata.annotations = [:]
        stored.metadata.managedFields = managers.map { name in MetaV1.ManagedFieldsEntry { $0.manager = name } }
        #expect(Self.follows(stored, Self.configuration("192.0.2.2")) == (managers == ["kube-apiserver"]))
    }

    @Test(
        "is stale with an address of no member, a name that the certificate lacks, or another range",
        arguments: [
            ("192.0.2.1", "10.244.0.0/16", ""), ("192.0.2.2", "10.244.0.0/16", ""), ("api.test", "10.244.0.0/16", ""),
            ("api.test.", "10.244.0.0/16", ""), ("old.test", "10.244.0.0/16", "controlPlaneEndpoint server"),
            ("192.0.2.1", "10.52.0.0/16", "podSubnet clusterCIDR"),
            ("[2001:db8::1]", "10.244.0.0/16", "controlPlaneEndpoint server"),
            ("127.0.0.1", nil, "controlPlaneEndpoint podSubnet server clusterCIDR"),
        ] as [(String, String?, String)])
    func stale(host: String, pods: String?, fields: String) {
        let written = KubeadmConfiguration(
            server: "https://\(host):6443", version: "v1.36.0", services: .standard, pods: pods)
        let maps = written.objects.compactMap { CoreV1.ConfigMap($0.object) }
            .filter { KubeadmConfiguration.checkedNames.contains($0.metadata.name) }
        var current = Self.configuration("192.0.2.1", others: ["192.0.2.2"])
        current.isServerName = { $0 == "api.test" }
        #expect(maps.flatMap(current.staleSettings).map(\.field).joined(separator: " ") == fields)
    }

    @Test(
        "is stale with a DNS address that no Service has",
        arguments: [
            ("10.0.0.10", false), ("10.0.0.53", false), ("169.254.20.10", false), ("10.0.0.11", true),
            ("10.97.0.10", true),
        ])
    func staleDNS(address: String, isStale: Bool) async throws {
        let api = FakeAPI(time: ManualTime())
        let map = CoreV1.ConfigMap {
            $0.metadata.namespace = "kube-system"
            $0.metadata.name = "kubelet-config"
            $0.data = ["kubelet": "clusterDNS: [\(address)]"]
        }
        _ = try await api.create(map)
        #expect(try await KubeadmConfiguration.staleDNS(api) == nil)
        let service = CoreV1.Service {
            $0.metadata.namespace = "kube-system"
            $0.metadata.name = "kube-dns"
            $0.spec.clusterIPs = ["10.0.0.10"]
        }
        _ = try await api.create(service)
        let other = NetworkingV1.IPAddress { $0.metadata.name = "10.0.0.53" }
        _ = try await api.create(other)
        #expect(try await KubeadmConfiguration.staleDNS(api)?.value == (isStale ? address : nil))
    }

    @Test("is open to new nodes, and to nodes for their upgrade")
    func access() {
        let bindings = BuiltInObject.joinRoles.compactMap { RbacV1.RoleBinding($0.object) }
            .filter { $0.metadata.namespace == "kube-system" }
        let joining = "system:bootstrappers:kubeadm:default-node-token"
        #expect(
            bindings.map { "\($0.roleRef.name): \($0.subjects.map(\.name).joined(separator: " "))" } == [
                "kubeadm:nodes-kubeadm-config: \(joining) system:nodes",
                "kubeadm:kubelet-config: \(joining) system:nodes",
                "kube-proxy: \(joining)",
            ])
    }
}
