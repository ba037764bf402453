import APIClient
import CaseFiles
import Kubernetes
import Testing
import Wire

@testable import Controllers

@Suite("The local cloud")
struct CloudTests {
    @Test("balances the load of services", arguments: try Case.load("load-balancers"))
    func balances(_ example: Case) async throws {
        var script = CloudScript(example.script)
        #expect(try await script.run() == example.expected)
    }

    @Test("gives a node what it lacks, and removes the taint that kept pods away", arguments: [true, false])
    func nodes(isSimulated: Bool) throws {
        let cloud = LocalCloud(try #require(IPv4Range("192.0.2.0/30")))
        var node = CoreV1.Node {
            $0.metadata.name = "n1"
            $0.metadata.annotations["simulated.martlet.dev/node"] = isSimulated ? "true" : nil
            $0.metadata.labels = ["topology.kubernetes.io/zone": "attic"]
            $0.spec.taints = ["node.cloudprovider.kubernetes.io/uninitialized", "mine"].map { key in
                CoreV1.Taint { ($0.key, $0.effect) = (key, "NoSchedule") }
            }
        }
        let instance = try #require(cloud.instance(of: node))
        guard case .update(let tree, let notes) = CloudNodeController.write(node, instance) else {
            return #expect(Bool(false))
        }
        node = try #require(CoreV1.Node(tree))
        #expect(node.spec.providerID == (isSimulated ? "local://n1" : ""))
        #expect(!node.awaitsCloud)
        #expect(node.spec.taints.map(\.key) == ["mine"])
        #expect(
            node.metadata.labels == [
                "topology.kubernetes.io/zone": "attic", "topology.kubernetes.io/region": "local",
            ])
        #expect(notes.map(\.reason) == ["Synced"])
    }
}

extension CloudTests {
    @Test("has the routes to the networks that a node has now")
    func routes() async throws {
        let cloud = LocalCloud(try #require(IPv4Range("192.0.2.0/30")))
        cloud.addRoute(CloudRoute(node: "other", network: "10.0.9.0/24"))
        for networks in [["10.0.1.0/24", "fd00::/64"], ["10.0.2.0/24"], []] {
            try await RouteController.reconcile("n1", networks, cloud)
            #expect(Set(cloud.routes().filter { $0.node == "n1" }.map(\.network)) == Set(networks))
        }
        #expect(cloud.routes().map(\.node) == ["other"])
    }

    @Test("says in a node's status whether it has its routes")
    func networkCondition() {
        var node = CoreV1.Node { $0.metadata.name = "n1" }
        for hasRoutes in [false, true] {
            let condition = RouteController.condition(node, hasRoutes: hasRoutes, now: Timestamp(seconds: 1))
            #expect(condition?.status == (hasRoutes ? "False" : "True"))
            node.status.conditions = condition.map { [$0] } ?? []
            #expect(RouteController.condition(node, hasRoutes: hasRoutes, now: Timestamp(seconds: 2)) == nil)
        }
    }

    @Test("knows which machines are gone or shut down", arguments: try Case.load("cloud-nodes"))
    func lifecycle(_ example: Case) throws {
        let cloud = LocalCloud(try #require(IPv4Range("192.0.2.0/30")))
        let writes = example.script.flatMap { line in
            let node = CoreV1.Node {
                $0.metadata.name = line.name
                $0.metadata.annotations["cloud.martlet.dev/machine"] = line["machine"]
                $0.spec.taints = line.list("taints").map { key in
                    CoreV1.Taint {
                        $0.key = key
                        $0.effect = line["effect"] ?? "NoSchedule"
                    }
                }
                $0.status.conditions = [
                    CoreV1.NodeCondition { ($0.type, $0.status) = ("Ready", line["ready"] ?? "") }
                ]
            }
            return CloudNodeLifecycle.writes(node, cloud.instance(of: node))
        }
        let told = writes.map { write in
            switch write {
            case .announce(let note): return "event \(note.reason): \(note.message)"
            case .delete(let object, _, _): return "delete \(object.objectMeta.name)"
            case .update(let object, _):
                let taints = CoreV1.Node(object)?.spec.taints.map(\.key) ?? []
                return "taints \(taints.joined(separator: " "))"
            default: return "?"
            }
        }
        #expect(told == example.expected)
    }
}

@Suite("A range of IPv4 addresses")
struct IPv4RangeTests {
    @Test(
        "is refused if it is none",
        arguments: [
            "", "192.0.2.0", "192.0.2.1/24", "192.0.2.0/33", "192.0.2.0/7", "192.0.02.0/24", "192.0.2/24", "::/64",
        ])
    func damaged(text: String) { #expect(IPv4Range(text) == nil) }

    @Test("has hosts, without the first and the last address of larger ones")
    func hosts() throws {
        for (text, first, last) in [
            ("192.0.2.0/24", "192.0.2.1", "192.0.2.254"), ("192.0.2.4/31", "192.0.2.4", "192.0.2.5"),
            ("192.0.2.9/32", "192.0.2.9", "192.0.2.9"), ("255.255.255.0/24", "255.255.255.1", "255.255.255.254"),
        ] {
            let range = try #require(IPv4Range(text))
            #expect(range.host(0) == first)
            #expect(range.host(range.hostCount - 1) == last)
            #expect(range.number(ofHost: last) == range.hostCount - 1)
        }
        let range = try #require(IPv4Range("192.0.2.0/24"))
        for outside in ["192.0.2.0", "192.0.2.255", "192.0.3.1", "x"] { #expect(range.number(ofHost: outside) == nil) }
    }

    @Test("has parts")
    func parts() throws {
        let range = try #require(IPv4Range("10.244.0.0/16"))
        #expect(range.partCount(bits: 24) == 256)
        #expect(range.partCount(bits: 15) == 0)
    }
}

private struct CloudScript {
    private var cloud: LocalCloud?
    private var services: [CoreV1.Service] = []
    private var hasNodes = true
    private var looks = 0

    init(_ lines: [Line]) {
        for line in lines {
            switch line.verb {
            case "cloud": cloud = IPv4Range(line.name).map(LocalCloud.init)
            case "no": hasNodes = false
            case "service": services.append(Self.service(line))
            case "look": looks += 1
            default: Issue.record("no such line: \(line.verb)")
            }
        }
    }

    private static func service(_ line: Line) -> CoreV1.Service {
        CoreV1.Service {
            ($0.metadata.name, $0.metadata.namespace) = (line.name, "default")
            $0.spec.type = line["type"] ?? "LoadBalancer"
            $0.spec.loadBalancerIP = line["ip"] ?? ""
            $0.spec.loadBalancerClass = line["class"]
            if line.says("finalizer") { $0.metadata.finalizers = [LoadBalancerTask.finalizer] }
            if line.says("deleted") { $0.metadata.deletionTimestamp = Timestamp(seconds: 1) }
            guard let address = line["has"] else { return }
            $0.status.loadBalancer.ingress = [
                CoreV1.LoadBalancerIngress { ($0.ip, $0.ipMode) = (address, "VIP") }
            ]
        }
    }

    /// Lets the controller look at all services, several times.
    mutating func run() async throws -> [String] {
        let cloud = try #require(cloud)
        cloud.resume(services)
        var told: [String] = []
        for _ in 0..<looks {
            for index in services.indices { told += try await look(at: index, cloud) }
        }
        return told
    }

    private mutating func look(at index: Int, _ cloud: LocalCloud) async throws -> [String] {
        let service = services[index]
        let name = service.metadata.name
        guard let task = service.loadBalancerTask else { return [] }
        do throws(CloudError) {
            let writes = try await LoadBalancerController.writes(task, service, cloud, hasNodes: hasNodes)
            return writes.map { write in
                switch write {
                case .announce(let note): return "\(name): \(note.reason) \(note.message)"
                case .updatePart(let tree, "status"):
                    guard let written = CoreV1.Service(tree) else { return "?" }
                    services[index] = written
                    let state =
                        written.metadata.finalizers.map { _ in "finalizer" }
                        + written.status.loadBalancer.ingress.map(\.ip)
                    return (["\(name):"] + state).joined(separator: " ")
                default: return "?"
                }
            }
        } catch { return ["\(name): \(error.message)"] }
    }
}
