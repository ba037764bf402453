import APIClient
import Authorization
import FakeAPI
import InProcess
import Kubernetes
import Logging
import Registry
import Store
import Testing
import Wire

@testable import BuiltInObjects

@Suite("What every cluster has")
struct BuiltInObjectsTests {
    private func objects(
        _ client: any APIClient, _ time: any TimeSource = ManualTime(), hasPodGroups: Bool = false
    ) -> BuiltInObjects {
        var settings = BuiltInObjects.Settings()
        settings.optionalAPIs = OptionalAPIs(hasPodGroups: hasPodGroups)
        settings.clientAuthorities = "-----BEGIN CERTIFICATE-----\nMQ==\n-----END CERTIFICATE-----\n"
        settings.simulatedNodesUser = "nodes"
        return BuiltInObjects(
            client: client, time: time, logger: Logger(label: "tests"), settings: settings)
    }

    @Test("is made once: what the server has defaulted and stored is as it was wanted")
    func settled() async throws {
        let api = try RealAPI()
        let objects = objects(api.client)
        _ = try await objects.serviceRange(asked: nil)
        try await objects.create()
        let revision = api.store.revision
        _ = try await objects.serviceRange(asked: nil)
        try await objects.create()
        #expect(api.store.revision == revision)
        let service = try await api.client.get(ApiregistrationV1.APIService.self, name: "v1.apps")
        #expect(service.status.conditions.map(\.type) == ["Available"])
        let schema = try await api.client.get(FlowcontrolV1.FlowSchema.self, name: "catch-all")
        #expect(schema.spec.matchingPrecedence == 10_000)
        #expect(schema.status.conditions.map(\.status) == ["False"])
        let configuration = try await api.client.get(
            CoreV1.ConfigMap.self, namespace: "kube-system", name: "extension-apiserver-authentication")
        #expect(configuration.data["client-ca-file"]?.contains("MQ==") == true)
    }

    @Test("keeps what an operator has changed, but for the objects that flow control needs")
    func operators() async throws {
        let api = FakeAPI(time: ManualTime())
        try await objects(api).create()
        for name in ["exempt", "system"] {
            var level = try await api.get(FlowcontrolV1.PriorityLevelConfiguration.self, name: name)
            level.metadata.annotations["apf.kubernetes.io/autoupdate-spec"] = "false"
            level.spec.type = "Changed"
            _ = try await api.update(level)
        }
        try await objects(api).create()
        let levels = api.all(FlowcontrolV1.PriorityLevelConfiguration.self)
        #expect(levels.first { $0.metadata.name == "exempt" }?.spec.type == "Exempt")
        #expect(levels.first { $0.metadata.name == "system" }?.spec.type == "Changed")
    }

    @Test(
        "takes the rules for moves from a scheduler of version 0.5.0, and keeps an operator's",
        arguments: [true, false])
    func schedulerRole(isUpdated: Bool) async throws {
        func rule(_ resource: String, _ verbs: String...) -> RbacV1.PolicyRule {
            RbacV1.PolicyRule {
                $0.apiGroups = [""]
                $0.resources = [resource]
                $0.verbs = verbs
            }
        }
        let api = FakeAPI(time: ManualTime())
        try await objects(api).create()
        var role = try await api.get(RbacV1.ClusterRole.self, name: BootstrapPolicy.schedulerRole)
        let kept: [RbacV1.PolicyRule] = role.rules + [rule("configmaps", "get")]
        role.rules = kept + [rule("pods/eviction", "create"), rule("pods", "create", "patch"), rule("nodes", "patch")]
        role.metadata.annotations["rbac.authorization.kubernetes.io/autoupdate"] = "\(isUpdated)"
        _ = try await api.update(role)
        try await api.removeMovesFromSchedulerRole()
        let stored = try await api.get(RbacV1.ClusterRole.self, name: BootstrapPolicy.schedulerRole)
        #expect(stored.rules == (isUpdated ? kept : role.rules))
    }

    @Test("registers the versions that are switched on, and no others")
    func versions() async throws {
        let api = FakeAPI(time: ManualTime())
        func names() -> [String] { api.all(ApiregistrationV1.APIService.self).map(\.metadata.name) }
        try await objects(api, hasPodGroups: true).create()
        #expect(names().contains("v1alpha2.scheduling.k8s.io"))
        try await objects(api).create()
        #expect(!names().contains("v1alpha2.scheduling.k8s.io"))
        #expect(names().contains("v1.scheduling.k8s.io"))
    }

    @Test("a deleted join role or binding stays deleted", arguments: 0..<3)
    func joinRoles(deletedWitness: Int) async throws {
        let api = try RealAPI()
        try await objects(api.client).create()
        let addresses: [ResourceAddress] = BuiltInObject.joinRoles.map { ResourceAddress(of: $0.object) }
        let witnesses: [[ResourceAddress]] = [
            [], [ResourceAddress(of: BuiltInObject.schedulingPolicy.object)],
            [ResourceAddress(RbacV1.ClusterRole.messageType, name: BuiltInObject.simulatedNodesRole)],
        ]
        for address in addresses + witnesses[deletedWitness] {
            _ = try await api.client.delete(address, DeleteOptions())
        }
        try await objects(api.client).create()
        for address in addresses {
            let options = ListOptions(selection: Selection(fields: "metadata.name=\(address.name ?? "")"))
            #expect(try await api.client.list(ResourceAddress(address.type), options).items.isEmpty)
        }
        for address in witnesses[deletedWitness] { _ = try await api.client.get(address) }
    }

    @Test("a first start that has created only some join roles is completed")
    func interruptedStart() async throws {
        let api = try RealAPI()
        for object in BuiltInObject.namespaces + BuiltInObject.joinRoles.prefix(2) {
            try await api.client.ensure(object)
        }
        try await objects(api.client).create()
        for role in BuiltInObject.joinRoles { _ = try await api.client.get(ResourceAddress(of: role.object)) }
    }

    @Test("a cluster with simulated nodes has a default storage class, and keeps what became of it")
    func storageClass() async throws {
        let api = FakeAPI(time: ManualTime())
        try await objects(api).create()
        #expect(api.all(StorageV1.StorageClass.self).isEmpty)
        var settings = BuiltInObjects.Settings()
        settings.volumeProvisioner = "example.com/disk"
        let objects = BuiltInObjects(
            client: api, time: ManualTime(), logger: Logger(label: "tests"), settings: settings)
        try await objects.create()
        var made = try await api.get(StorageV1.StorageClass.self, name: "standard")
        #expect(made.provisioner == "example.com/disk")
        made.metadata.annotations["storageclass.kubernetes.io/is-default-class"] = "false"
        _ = try await api.update(made)
        try await objects.create()
        #expect(api.all(StorageV1.StorageClass.self).defaultClass(marked: DefaultClassMark.storage) == nil)
    }

    @Test("certificates that other members trust are kept beside the own ones")
    func authorities() {
        func pem(_ text: String) -> String {
            "-----BEGIN CERTIFICATE-----\n\(text)A==\n-----END CERTIFICATE-----\n"
        }
        let mine = BuiltInObject.authenticationConfiguration(
            authorities: pem("A") + pem("B"), frontProxy: pem("P"))
        // That of an earlier version, which knew no front proxy.
        let stored = CoreV1.ConfigMap { $0.data = ["client-ca-file": pem("B") + pem("C")] }
        guard case .update(let tree)? = mine.correction(stored.tree), let corrected = CoreV1.ConfigMap(tree) else {
            Issue.record("nothing was corrected")
            return
        }
        #expect(corrected.data["client-ca-file"] == pem("B") + pem("C") + pem("A"))
        #expect(corrected.data["requestheader-client-ca-file"] == pem("P"))
        #expect(corrected.data["requestheader-username-headers"] == #"["X-Remote-User"]"#)
        #expect(mine.correction(tree) == nil)
    }
}

@Suite("What new nodes are told")
struct ClusterInfoTests {
    private func revised(_ map: CoreV1.ConfigMap, _ servers: String...) throws -> CoreV1.ConfigMap {
        let object = ClusterInfo.object(servers: servers, authority: "PEM")
        guard case .update(let tree)? = object.correction(map.tree) else { return map }
        return try #require(CoreV1.ConfigMap(tree))
    }

    @Test("is a server that is up, with its CA")
    func servers() throws {
        let made = ClusterInfo.object(servers: ["https://192.0.2.1:6443"], authority: "PEM").object
        var map = try #require(CoreV1.ConfigMap(made))
        let kubeconfig = try #require(map.data["kubeconfig"])
        #expect(kubeconfig.contains("server: https://192.0.2.1:6443\n"))
        #expect(kubeconfig.contains("certificate-authority-data: UEVN\n"))
        map.data["jws-kubeconfig-abcdef"] = "signature"
        #expect(try revised(map, "https://192.0.2.2:6443", "https://192.0.2.1:6443") == map)
        let moved = try revised(map, "https://192.0.2.2:6443")
        #expect(moved.data["kubeconfig"]?.contains("192.0.2.2") == true)
        #expect(moved.data["jws-kubeconfig-abcdef"] == "signature")
    }

    @Test("is what an operator has written instead")
    func operators() throws {
        let made = ClusterInfo.object(servers: ["https://192.0.2.1:6443"], authority: "PEM").object
        var map = try #require(CoreV1.ConfigMap(made))
        map.data["kubeconfig"]?.replace("192.0.2.1", with: "api.example.com")
        #expect(try revised(map, "https://192.0.2.2:6443") == map)
        let own = CoreV1.ConfigMap { $0.data = ["kubeconfig": "{}"] }
        #expect(try revised(own, "https://192.0.2.2:6443") == own)
    }
}

@Suite("The range of services' addresses")
struct ServiceRangeTests {
    private func service(_ address: String, _ name: String = "s") -> CoreV1.Service {
        CoreV1.Service {
            ($0.metadata.namespace, $0.metadata.name) = ("default", name)
            ($0.spec.clusterIP, $0.spec.clusterIPs) = (address, [address])
        }
    }

    /// `kubernetes` has the first address; a dash stands for a new cluster.
    @Test(
        "is what earlier versions took it from, whatever the flag says",
        arguments: [
            ("-", "", nil, "10.0.0.0/16"),
            ("-", "", "10.96.0.0/12", "10.96.0.0/12"),
            ("10.0.0.1", "10.0.0.7", nil, "10.0.0.0/24"),
            ("10.0.0.1", "10.0.0.7", "10.0.0.0/20", "10.0.0.0/20"),
            ("10.0.0.1", "10.0.0.7", "10.96.0.0/12", "10.0.0.0/24"),
            ("10.96.0.1", "10.97.3.4 None", nil, "10.96.0.0/15"),
            ("10.9.9.17", "10.9.9.20", nil, "10.9.9.16/28"),
        ] as [(String, String, String?, String)])
    func implied(first: String, others: String, flag: String?, expected: String) {
        var services = others.split(separator: " ").map { service(String($0)) }
        if first != "-" { services.append(service(first, "kubernetes")) }
        let range = ServiceRange.ofCluster(
            asked: flag.flatMap { ServiceRange($0) }, services: services)
        #expect(range.description == expected)
    }

    @Test("is stored, and found again whatever the flag says then")
    func stored() async throws {
        let api = FakeAPI(time: ManualTime())
        let objects = BuiltInObjects(
            client: api, time: ManualTime(), logger: Logger(label: "tests"), settings: .init())
        _ = try await objects.serviceRange(asked: ServiceRange("10.5.0.0/20"))
        let found = try await objects.serviceRange(asked: ServiceRange("10.6.0.0/16"))
        #expect(found.description == "10.5.0.0/20")
        let both = try await objects.serviceRange(asked: ServiceRange("10.5.0.0/20,fd00::/112"))
        #expect(both.families == ["IPv4", "IPv6"])
    }

    private typealias IPs = ServiceIPAddresses

    @Test("each address of a service has an IPAddress, which goes with it")
    func addresses() throws {
        let now = Timestamp(seconds: 1_000)
        guard case .create(var made) = IPs.decide("10.0.0.5", service("10.0.0.5"), nil, now: now) else {
            Issue.record("no IPAddress is made")
            return
        }
        #expect(made.metadata.name == "10.0.0.5")
        #expect(made.spec.parentRef?.name == "s")
        made.metadata.uid = "u1"
        #expect(IPs.decide("10.0.0.5", service("10.0.0.5"), made, now: now) == .nothing)
        #expect(IPs.decide("10.0.0.5", service("10.0.0.5", "other"), made, now: now) == .delete(uid: "u1"))
        #expect(IPs.decide("10.0.0.5", nil, made, now: now) == .delete(uid: "u1"))
        // kube-apiserver writes the service after it.
        made.metadata.creationTimestamp = now
        #expect(IPs.decide("10.0.0.5", nil, made, now: now + .seconds(20)) == .wait(.seconds(40)))
        #expect(IPs.decide("10.0.0.5", nil, made, now: now + .seconds(60)) == .delete(uid: "u1"))
        #expect(IPs.decide("10.0.0.5", service("10.0.0.5", "other"), made, now: now) == .delete(uid: "u1"))
        made.metadata.labels = [:]
        #expect(IPs.decide("10.0.0.5", nil, made, now: now) == .nothing)
    }
}

@Suite("The endpoints of the service kubernetes")
struct KubernetesEndpointsTests {
    private func lease(_ name: String, version: String, port: Int = 6443) -> CoordinationV1.Lease {
        CoordinationV1.Lease {
            ($0.metadata.name, $0.metadata.resourceVersion) = (name, version)
            $0.metadata.annotations = ["martlet.dev/api-address": "\(port) 192.0.2.\(name.count)"]
        }
    }

    @Test("a member counts until its lease has been the same for 15 seconds")
    func members() {
        var members = LiveMembers()
        func hosts(_ leases: [CoordinationV1.Lease], at seconds: Int) -> [String] {
            members.observe(at: leases, now: .seconds(seconds)).addresses.map(\.host).sorted()
        }
        #expect(
            hosts([lease("a", version: "1"), lease("bb", version: "2")], at: 0)
                == ["192.0.2.1", "192.0.2.2"])
        #expect(hosts([lease("a", version: "1"), lease("bb", version: "3")], at: 14).count == 2)
        let later = members.observe(
            at: [lease("a", version: "1"), lease("bb", version: "3")], now: .seconds(15))
        #expect(later.addresses.map(\.host) == ["192.0.2.2"])
        #expect(later.ended.map(\.metadata.name) == ["a"])
        #expect(hosts([lease("a", version: "4"), lease("bb", version: "3")], at: 16).count == 2)
    }

    @Test("a lease says where its member is")
    func leases() async throws {
        let api = FakeAPI(time: ManualTime())
        let address = APIAddress(host: "2001:db8::1", port: 7443)
        let lease = MemberLease(
            client: api, time: ManualTime(), logger: Logger(label: "tests"), number: 255, holder: "n1",
            address: address)
        try await api.ensure(lease.renewed(now: Timestamp(seconds: 1)))
        try await api.ensure(lease.renewed(now: Timestamp(seconds: 6)))
        let stored = try await api.get(
            CoordinationV1.Lease.self, namespace: "kube-system", name: "apiserver-ff")
        #expect(MemberLease.address(stored) == address)
        #expect(stored.spec.renewTime == Timestamp(seconds: 6))
        try await lease.end()
        try await lease.end()
        #expect(api.all(CoordinationV1.Lease.self).isEmpty)
    }

    @Test("addresses of one port share a subset and a slice; the first slice has the service's name")
    func slices() throws {
        let addresses: Set = [
            APIAddress(host: "192.0.2.1", port: 6443), APIAddress(host: "192.0.2.2", port: 6443),
            APIAddress(host: "192.0.2.1", port: 7443),
        ]
        let slices = KubernetesService.slices(addresses)
        #expect(slices.map(\.metadata.name) == ["kubernetes", "kubernetes-7443"])
        #expect(
            slices.map { $0.endpoints.flatMap(\.addresses) }
                == [["192.0.2.1", "192.0.2.2"], ["192.0.2.1"]])
        let endpoints = try #require(
            CoreV1.Endpoints(KubernetesService.endpoints(addresses).object))
        #expect(endpoints.subsets.map { $0.ports.map(\.port) } == [[6443], [7443]])
        #expect(KubernetesService.staleSlices(slices, besides: [slices[0]]) == [slices[1]])
    }
}
