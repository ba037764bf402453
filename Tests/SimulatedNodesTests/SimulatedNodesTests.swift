import APIClient
import FakeAPI
import Kubernetes
import Logging
import Testing
import Wire

@testable import SimulatedNodes

@Suite("Simulated nodes")
struct SimulatedNodesTests {
    let time = ManualTime()
    let api: FakeAPI

    init() { api = FakeAPI(time: time) }

    func running(_ count: Int, _ body: () async throws -> Void) async throws {
        var shape = NodeTemplate()
        shape.adoptsCreatedNodes = true
        let nodes = SimulatedNodes(
            count: count, shape: shape, clients: { [api] _ in api }, time: time, logger: Logger(label: "test"))
        let task = Task { await nodes.run() }
        try await body()
        task.cancel()
        _ = await task.value
    }

    func pod(_ name: String, on node: String) -> CoreV1.Pod {
        CoreV1.Pod {
            $0.metadata.name = name
            $0.metadata.namespace = "default"
            $0.spec.nodeName = node
            $0.spec.containers = [CoreV1.Container { $0.name = "main" }]
            $0.status.phase = "Pending"
        }
    }

    @Test("register with what they have, and keep their leases")
    func registration() async throws {
        try await running(3) {
            #expect(await eventually { api.all(CoordinationV1.Lease.self).count == 3 })
            let nodes = api.all(CoreV1.Node.self)
            #expect(nodes.map(\.metadata.name) == ["node-1", "node-2", "node-3"])
            #expect(nodes[0].status.allocatable["memory"]?.text == "32Gi")
            #expect(nodes[0].status.conditions.last?.type == "Ready")
            let zones = nodes.map { $0.metadata.labels["topology.kubernetes.io/zone"] }
            #expect(zones == ["zone-1", "zone-2", "zone-3"])
            let first = api.all(CoordinationV1.Lease.self)[0].spec.renewTime
            #expect(
                await time.advance(until: {
                    api.all(CoordinationV1.Lease.self).allSatisfy { $0.spec.renewTime != first }
                }))
        }
    }

    @Test(
        "end when they are told to, while the API does not answer",
        arguments: ["list pods", "watch pods", "create nodes", "get nodes", "create leases", "update pods"])
    func stop(_ call: String) async throws {
        let words = call.split(separator: " ").map(String.init)
        _ = try await api.create(pod("p1", on: "node-1"))
        api.stall(words[0], words[1])
        try await running(1) { #expect(await eventually { api.hasStalled }) }
    }

    @Test("report their status as much less often as their leases are longer")
    func statusPeriod() {
        var shape = NodeTemplate()
        for (lease, period) in [(4, 300), (40, 300), (240, 1800)] {
            shape.leaseSeconds = lease
            #expect(shape.statusPeriod == .seconds(period))
        }
    }

    @Test("try again in each period of their lease, however long the server is down")
    func outage() async throws {
        for _ in 0..<30 { api.failNext("get", "nodes", with: .noResponse("connection refused")) }
        try await running(1) {
            // Time passes only while the node waits. An unlimited backoff would add up to hours.
            #expect(
                await eventually {
                    if !api.all(CoreV1.Node.self).isEmpty { return true }
                    if time.sleeperCount > 0 { time.advance(by: .seconds(10)) }
                    return false
                })
            #expect(time.uptime < .seconds(1000))
        }
    }

    @Test("are ready again after a silence")
    func silence() async throws {
        try await running(1) {
            #expect(await eventually { api.all(CoordinationV1.Lease.self).count == 1 && time.sleeperCount > 0 })
            var node = try #require(api.all(CoreV1.Node.self).first)
            for index in node.status.conditions.indices { node.status.conditions[index].status = "Unknown" }
            _ = try await api.updateStatus(node)
            time.advance(by: .seconds(60))
            #expect(
                await eventually {
                    api.all(CoreV1.Node.self).first?.status.conditions.contains {
                        $0.type == "Ready" && $0.status == "True"
                    } == true
                })
        }
    }

    @Test("take over the leases of a run before, at once")
    func restart() async throws {
        try await running(2) {
            #expect(await eventually { api.all(CoordinationV1.Lease.self).count == 2 })
        }
        time.advance(by: .seconds(5))
        try await running(2) {
            #expect(
                await eventually {
                    api.all(CoordinationV1.Lease.self).allSatisfy { $0.spec.renewTime == time.now }
                })
        }
    }

    @Test("keep the addresses that another process gave to pods, and do not give them to new pods")
    func foreignAddresses() async throws {
        func addresses() -> [String] { api.all(CoreV1.Pod.self).map(\.status.podIP) }
        func assign(_ address: String, to name: String) async throws {
            var pod = try await api.get(CoreV1.Pod.self, namespace: "default", name: name)
            pod.status.podIP = address
            pod.status.phase = "Pending"
            _ = try await api.updateStatus(pod)
        }
        func areRunning() -> Bool { api.all(CoreV1.Pod.self).allSatisfy { $0.status.phase == "Running" } }
        for name in ["a", "b"] { _ = try await api.create(pod(name, on: "node-1")) }
        try await assign("10.128.0.1", to: "b")
        try await running(1) {
            #expect(await eventually { areRunning() })
            #expect(addresses() == ["10.128.0.2", "10.128.0.1"])
            try await assign("10.128.0.9", to: "a")
            #expect(await eventually { areRunning() })
            #expect(addresses() == ["10.128.0.9", "10.128.0.1"])
        }
    }

    @Test("stay deleted, as nodes do, until somebody creates them")
    func deregistration() async throws {
        try await running(1) {
            #expect(await eventually { api.all(CoordinationV1.Lease.self).count == 1 })
            #expect(await eventually { time.sleeperCount == 1 })
            try await api.delete(CoreV1.Node.self, name: "node-1")
            try await api.delete(
                CoordinationV1.Lease.self, namespace: "kube-node-lease", name: "node-1")
            for _ in 0..<40 {
                time.advance(by: .seconds(10))
                #expect(await eventually { time.sleeperCount == 1 })
            }
            #expect(api.all(CoreV1.Node.self).isEmpty)
            #expect(api.all(CoordinationV1.Lease.self).isEmpty)
            var created = CoreV1.Node { $0.metadata.name = "node-1" }
            created.metadata.annotations[CoreV1.Node.simulatedAnnotation] = "true"
            _ = try await api.create(created)
            time.advance(by: .seconds(10))
            #expect(await eventually { api.all(CoordinationV1.Lease.self).count == 1 })
            #expect(api.all(CoreV1.Node.self)[0].status.conditions.last?.type == "Ready")
        }
    }

    @Test("run the pods bound to them, and no others")
    func pods() async throws {
        try await running(2) {
            let nodes = ["a": "node-1", "b": "node-1", "c": "node-2", "d": "other"]
            for (name, node) in nodes {
                _ = try await api.create(pod(name, on: node))
            }
            #expect(
                await eventually {
                    api.all(CoreV1.Pod.self).count { $0.status.phase == "Running" } == 3
                })
            let pods = api.all(CoreV1.Pod.self)
            #expect(Set(pods.prefix(3).map(\.status.podIP)).count == 3)
            #expect(pods[2].status.podIP.hasPrefix("10.128.1."))
            #expect(pods[3].status.phase == "Pending")
        }
    }

    @Test("write nothing while they are unreachable, even after a restart, and then catch up")
    func unreachable() async throws {
        func phases() -> [String] { api.all(CoreV1.Pod.self).map(\.status.phase) }
        func leases() -> [String] { api.all(CoordinationV1.Lease.self).map(\.metadata.name) }
        var node = CoreV1.Node { $0.metadata.name = "node-1" }
        node.spec.providerID = "simulated://node-1"
        node.metadata.annotations["simulated.martlet.dev/unreachable"] = "true"
        node = try await api.create(node)
        for name in ["node-1", "node-2"] { _ = try await api.create(pod(name, on: name)) }
        try await running(2) {
            #expect(await eventually { phases() == ["Pending", "Running"] && leases() == ["node-2"] })
            node.metadata.annotations = [:]
            // Conflicts if the node has reported its status.
            _ = try await api.update(node)
            #expect(await eventually { phases() == ["Running", "Running"] && leases().count == 2 })
        }
    }

    @Test(
        "adopt the created nodes that ask for it, until these are deleted",
        arguments: [
            (["simulated.martlet.dev/node": "true"], "", true),
            (["simulated.martlet.dev/node": "true"], "simulated://node-1", true),
            (["simulated.martlet.dev/node": "true"], "simulated://added", false),
            (["kwok.x-k8s.io/node": "fake"], "kwok://added", true),
            (["kwok.x-k8s.io/node": "fake", "simulated.martlet.dev/node": "false"], "", false),
            ([:], "", false),
        ] as [([String: String], String, Bool)])
    func adoption(annotations: [String: String], providerID: String, isAdopted: Bool) {
        let node = CoreV1.Node {
            $0.metadata.name = "added"
            $0.metadata.annotations = annotations
            $0.spec.providerID = providerID
        }
        for adopts in [false, true] {
            var shape = NodeTemplate()
            shape.adoptsCreatedNodes = adopts
            let table = NodeTable(count: 1, shape, ownership: NodeOwnership()) { [api] _ in api }
            _ = table.update("added") { node }
            #expect((table["added"] != nil) == (adopts && isAdopted))
            _ = table.update("added") { nil }
            #expect(table["added"] == nil)
        }
    }

    @Test(
        "never write to another node with their name, or to its pods",
        arguments: [
            ("", "", "", false), ("", "v1.36.2", "", false), ("aws:///i-1", "v1.36.2", "containerd://2.1", false),
            ("", "v1.36.2", "containerd://2.1", true), ("simulated://node-1", "v1.36.2", "containerd://2.1", true),
        ] as [(String, String, String, Bool)])
    func foreignNode(providerID: String, version: String, runtime: String, isAnnotated: Bool) async throws {
        var node = CoreV1.Node { $0.metadata.name = "node-1" }
        node.metadata.labels[SimulatedDevices.label] = "1"
        node.metadata.annotations[CoreV1.Node.simulatedAnnotation] = isAnnotated ? "true" : nil
        node.spec.providerID = providerID
        node.status.nodeInfo.kubeletVersion = version
        node.status.nodeInfo.containerRuntimeVersion = runtime
        node = try await api.create(node)
        let waiting = try await api.create(pod("a", on: "node-1"))
        _ = try await api.create(pod("b", on: "node-2"))
        try await running(2) {
            #expect(await eventually { api.all(CoreV1.Pod.self).last?.status.phase == "Running" })
            #expect(await eventually { !api.all(CoordinationV1.Lease.self).isEmpty })
        }
        #expect(api.all(CoreV1.Node.self).first == node)
        #expect(api.all(CoreV1.Pod.self).first == waiting)
        #expect(api.all(CoordinationV1.Lease.self).map(\.metadata.name) == ["node-2"])
        #expect(api.all(ResourceV1.ResourceSlice.self).isEmpty)
    }

    @Test("are tainted beside a real node, whichever came first", arguments: [true, false])
    func taint(isRealFirst: Bool) async throws {
        func tainted() -> [String] { api.all(CoreV1.Node.self).filter(\.hasSimulationTaint).map(\.metadata.name) }
        var real = CoreV1.Node { $0.metadata.name = "real" }
        real.status.nodeInfo.kubeletVersion = "v1.36.2"
        var added = CoreV1.Node { $0.metadata.name = "added" }
        added.metadata.annotations["kwok.x-k8s.io/node"] = "fake"
        added.status.nodeInfo.kubeletVersion = "fake"
        for node in [added, CoreV1.Node { $0.metadata.name = "bare" }] + (isRealFirst ? [real] : []) {
            _ = try await api.create(node)
        }
        try await running(2) {
            #expect(await eventually { api.all(CoordinationV1.Lease.self).count == 3 })
            #expect(tainted().count == (isRealFirst ? 3 : 0))
            if !isRealFirst { _ = try await api.create(real) }
            #expect(await eventually { tainted() == ["added", "node-1", "node-2"] })
            var freed = try await api.get(CoreV1.Node.self, name: "node-1")
            freed.spec.taints = []
            _ = try await api.update(freed)
            #expect(await eventually { tainted().count == 3 })
        }
    }

    @Test("give each created node its own pod network")
    func createdNetworks() {
        var shape = NodeTemplate()
        shape.adoptsCreatedNodes = true
        let table = NodeTable(count: 1_000, shape, ownership: NodeOwnership()) { [api] _ in api }
        let names: [String] = (1...2_000).map { "node-\($0)" }
        for name in names {
            var node = CoreV1.Node { $0.metadata.name = name }
            node.metadata.annotations["kwok.x-k8s.io/node"] = "fake"
            _ = table.update(name) { node }
        }
        #expect(Set(names.compactMap { table[$0]?.place.network }).count == names.count)
    }

    @Test("take deleted pods away")
    func deletion() async throws {
        try await running(1) {
            _ = try await api.create(pod("a", on: "node-1"))
            #expect(
                await eventually { api.all(CoreV1.Pod.self).first?.status.phase == "Running" })
            try await api.delete(CoreV1.Pod.self, namespace: "default", name: "a")
            #expect(await eventually { api.all(CoreV1.Pod.self).isEmpty })
        }
    }
}
