import APIClient
import APIErrors
import CaseFiles
import FakeAPI
import Kubernetes
import Logging
import Testing
import Wire

@testable import Controllers

@Suite("A service's endpoints")
struct EndpointsTests {
    @Test(arguments: try Case.load("endpoint-slices"))
    func slices(_ example: Case) {
        let script = EndpointsScript(example.script)
        #expect(script.describe(script.observed.reconcileSlices().writes) == example.expected)
    }

    @Test(arguments: try Case.load("endpoints"))
    func endpoints(_ example: Case) {
        let script = EndpointsScript(example.script)
        #expect(script.describe(script.observed.reconcileEndpoints(nil)) == example.expected)
    }

    @Test("are mirrored into slices where somebody writes them by hand")
    func mirror() throws {
        let endpoints = CoreV1.Endpoints {
            $0.metadata.name = "db"
            $0.metadata.namespace = "default"
            $0.subsets = [
                CoreV1.EndpointSubset {
                    $0.addresses = [CoreV1.EndpointAddress { $0.ip = "192.0.2.1" }]
                    $0.notReadyAddresses = [CoreV1.EndpointAddress { $0.ip = "192.0.2.2" }]
                }
            ]
        }
        var service = CoreV1.Service { $0.metadata.name = "db" }
        guard case .create(let tree, _)? = EndpointsMirror.reconcile(endpoints, service, []).first
        else { return #expect(Bool(false)) }
        let slice = try #require(DiscoveryV1.EndpointSlice(tree))
        #expect(slice.metadata.generateName == "db-" && slice.addressType == "IPv4")
        #expect(slice.endpoints.map(\.conditions.ready) == [true, false])
        #expect(EndpointsMirror.reconcile(endpoints, service, [slice]).isEmpty)
        service.spec.selector = ["app": "db"]
        #expect(EndpointsMirror.reconcile(endpoints, service, []).isEmpty)
        #expect(EndpointsMirror.reconcile(nil, service, [slice]).count == 1)
    }

    @Test("are mirrored with their labels and annotations, a thousand of each subset")
    func mirrorOfMany() throws {
        var endpoints = CoreV1.Endpoints {
            $0.metadata.name = "db"
            $0.metadata.labels = ["team": "a", EndpointLabel.headless: ""]
            $0.metadata.annotations = ["note": "b", SliceSet.changeTime: "2026-01-01T00:00:00Z"]
            $0.subsets = [
                CoreV1.EndpointSubset {
                    $0.addresses = (0..<1001).map { number in
                        CoreV1.EndpointAddress { $0.ip = "10.0.\(number / 250).\(number % 250)" }
                    }
                }
            ]
        }
        let service = CoreV1.Service { $0.metadata.name = "db" }
        let writes = EndpointsMirror.reconcile(endpoints, service, [])
        guard case .create(let tree, _)? = writes.first, case .announce(let note)? = writes.last, writes.count == 2
        else { return #expect(Bool(false)) }
        let slice = try #require(DiscoveryV1.EndpointSlice(tree))
        #expect(slice.endpoints.count == 1000 && slice.metadata.annotations == ["note": "b"])
        #expect(slice.metadata.labels["team"] == "a" && slice.metadata.labels[EndpointLabel.headless] == "")
        #expect(note.reason == "TooManyAddressesToMirror" && note.message.hasSuffix("1 addresses were skipped"))
        guard case .announce(let fewer)? = EndpointsMirror.reconcile(endpoints, service, [], addressesMax: 900).last
        else { return #expect(Bool(false)) }
        #expect(fewer.message.hasSuffix("101 addresses were skipped"))
        endpoints.metadata.annotations["control-plane.alpha.kubernetes.io/leader"] = "{}"
        #expect(EndpointsMirror.reconcile(endpoints, service, []).isEmpty)
    }

    @Test("are at most a thousand in an Endpoints object, ready ones first")
    func truncation() {
        let addresses = { (prefix: Int, count: Int) in
            (0..<count).map { number in
                CoreV1.EndpointAddress { $0.ip = "10.\(prefix).\(number / 250).\(number % 250)" }
            }
        }
        var subsets = [
            CoreV1.EndpointSubset { ($0.addresses, $0.notReadyAddresses) = (addresses(0, 600), addresses(1, 300)) },
            CoreV1.EndpointSubset { ($0.addresses, $0.notReadyAddresses) = (addresses(2, 100), addresses(3, 900)) },
        ]
        let counts = { (subsets: [CoreV1.EndpointSubset]) in
            subsets.map { [$0.addresses.count, $0.notReadyAddresses.count] }
        }
        var isTruncated = subsets.truncate()
        #expect(isTruncated && counts(subsets) == [[600, 75], [100, 225]])
        isTruncated = subsets.truncate()
        #expect(!isTruncated)
        subsets[1].addresses = addresses(2, 1000)
        isTruncated = subsets.truncate()
        #expect(isTruncated && counts(subsets) == [[375, 0], [625, 0]])
    }

    @Test("are left as they are when nothing changes")
    func stable() throws {
        var observed = EndpointsScript(
            try Case.load("endpoint-slices")[0].script
        ).observed
        guard case .create(let slice, _)? = observed.reconcileSlices().writes.first else {
            return #expect(Bool(false))
        }
        observed.slices = [SliceDigest(try #require(DiscoveryV1.EndpointSlice(slice)))]
        #expect(observed.reconcileSlices().writes.isEmpty)
        guard case .create(let endpoints, _)? = observed.reconcileEndpoints(nil).first else {
            return #expect(Bool(false))
        }
        #expect(observed.reconcileEndpoints(CoreV1.Endpoints(endpoints)).isEmpty)
    }
}

@Suite("The controller of EndpointSlices")
struct EndpointSliceControllerTests {
    let time = ManualTime()
    let api: FakeAPI

    init() { api = FakeAPI(time: time) }

    private func running(_ body: () async throws -> Void) async throws {
        let controllers = ControllerSet(clients: { [api] _ in api }, time: time, logger: Logger(label: "test"))
        let task = Task { await controllers.run([EndpointSliceController.name]) }
        try await body()
        task.cancel()
        await task.value
    }

    private func node(_ name: String, zone: String) -> CoreV1.Node {
        CoreV1.Node {
            $0.metadata.name = name
            $0.metadata.labels["topology.kubernetes.io/zone"] = zone
            $0.status.allocatable["cpu"] = Quantity(4)
            $0.status.conditions = [CoreV1.NodeCondition { ($0.type, $0.status) = ("Ready", "True") }]
        }
    }

    private func create(topology: String?) async throws {
        _ = try await api.create(
            CoreV1.Service {
                ($0.metadata.name, $0.metadata.namespace) = ("web", "default")
                $0.metadata.annotations["service.kubernetes.io/topology-mode"] = topology
                $0.spec.clusterIP = "10.0.0.1"
                $0.spec.selector = ["app": "web"]
                $0.spec.ports = [CoreV1.ServicePort { $0.port = 80 }]
            })
        for number in 1...2 {
            var pod = CoreV1.Pod {
                ($0.metadata.name, $0.metadata.namespace) = ("p\(number)", "default")
                $0.metadata.labels = ["app": "web"]
                $0.spec.nodeName = "n\(number)"
            }
            pod = try await api.create(pod)
            pod.status.phase = "Running"
            pod.status.podIP = "10.1.0.\(number)"
            pod.status.conditions = [CoreV1.PodCondition { ($0.type, $0.status) = ("Ready", "True") }]
            _ = try await api.updateStatus(pod)
        }
    }

    /// For each endpoint its node, and for which zone it is.
    private var endpoints: [String] {
        api.all(DiscoveryV1.EndpointSlice.self).flatMap(\.endpoints)
            .map { "\($0.nodeName ?? "") \($0.hints?.forZones.first?.name ?? "-")" }.sorted()
    }

    @Test("looks again when a node comes or goes")
    func nodes() async throws {
        try await running {
            _ = try await api.create(node("n1", zone: "a"))
            try await create(topology: nil)
            #expect(await eventually { endpoints == ["n1 -"] })
            _ = try await api.create(node("n2", zone: "b"))
            #expect(await eventually { endpoints == ["n1 -", "n2 -"] })
            try await api.delete(CoreV1.Node.self, name: "n1")
            #expect(await eventually { endpoints == ["n2 -"] })
        }
    }

    @Test("gives hints by the zones' CPUs when there are two zones, and takes them away")
    func shares() async throws {
        try await running {
            var second = node("n2", zone: "")
            for node in [node("n1", zone: "a"), second] { _ = try await api.create(node) }
            try await create(topology: "Auto")
            #expect(await eventually { endpoints == ["n1 -", "n2 -"] })
            second.metadata.labels["topology.kubernetes.io/zone"] = "b"
            _ = try await api.update(second)
            #expect(await eventually { endpoints == ["n1 a", "n2 b"] })
            var service = try #require(api.all(CoreV1.Service.self).first)
            service.metadata.annotations = [:]
            _ = try await api.update(service)
            #expect(await eventually { endpoints == ["n1 -", "n2 -"] })
            #expect(
                await eventually {
                    Set(api.all(CoreV1.Event.self).map(\.reason))
                        == ["TopologyAwareHintsEnabled", "TopologyAwareHintsDisabled"]
                })
        }
    }

    @Test("tells the service why its endpoints are not written")
    func failure() async throws {
        try await running {
            api.failNext("create", "endpointslices", with: .serviceUnavailable("busy"))
            try await create(topology: nil)
            #expect(
                await eventually {
                    api.all(CoreV1.Event.self).contains {
                        $0.reason == "FailedToUpdateEndpointSlices" && $0.involvedObject.name == "web"
                            && $0.message == "Error updating Endpoint Slices for Service default/web: busy"
                    }
                })
        }
    }
}

private struct EndpointsScript {
    var observed = ObservedService(service: CoreV1.Service(), pods: [], zones: ["n1": "", "n2": ""])
    private var nodes: [CoreV1.Node] = []

    init(_ lines: [Line]) {
        for line in lines {
            switch line.verb {
            case "service": observed.service = Self.service(line)
            case "pod": observed.pods.append(PodDigest(Self.pod(line)))
            case "pods":
                for number in 0..<(line.int("count") ?? 0) {
                    observed.pods.append(PodDigest(Self.pod(line, number)))
                }
            case "slice": observed.slices.append(SliceDigest(Self.slice(line, observed)))
            case "node":
                observed.zones[line.name] = line["zone"] ?? ""
                nodes.append(Self.node(line))
            case "missing": observed.zones[line.name] = nil
            case "hints": observed.zoneHints["IPv4"] = .assigned
            default: Issue.record("no such line: \(line.verb)")
            }
        }
        if observed.service.hasZoneShares { observed.zoneShares = ZoneShares(nodes) }
    }

    private static func node(_ line: Line) -> CoreV1.Node {
        CoreV1.Node {
            $0.metadata.name = line.name
            $0.metadata.labels["topology.kubernetes.io/zone"] = line["zone"]
            if line.says("control-plane") { $0.metadata.labels["node-role.kubernetes.io/control-plane"] = "" }
            $0.status.allocatable["cpu"] = Quantity(line.int("cpu") ?? 1)
            $0.status.conditions = [
                CoreV1.NodeCondition {
                    $0.type = "Ready"
                    $0.status = line.says("unready") ? "Unknown" : "True"
                }
            ]
        }
    }

    /// `ports=http:80:web` are name, port and target.
    private static func service(_ line: Line) -> CoreV1.Service {
        CoreV1.Service {
            $0.metadata.name = "web"
            $0.metadata.namespace = "default"
            $0.metadata.uid = "web-uid"
            $0.metadata.labels = line["team"].map { ["team": $0] } ?? [:]
            $0.metadata.annotations["service.kubernetes.io/topology-mode"] = line["topology"]
            if line.says("deleted") { $0.metadata.deletionTimestamp = Timestamp(seconds: 1) }
            $0.spec.trafficDistribution = line["prefer"]
            $0.spec.selector = line.says("without-selector") ? [:] : ["app": "web"]
            $0.spec.clusterIP = line.says("headless") ? "None" : "10.0.0.1"
            $0.spec.publishNotReadyAddresses = line.says("publish-not-ready")
            $0.spec.ports = line.list("ports").map { port in
                let parts = port.split(separator: ":").map(String.init)
                return CoreV1.ServicePort {
                    $0.name = parts[0]
                    $0.protocol = "TCP"
                    $0.port = Int(parts[1]) ?? 0
                    $0.targetPort = Int(parts[2]).map(IntOrString.int) ?? .string(parts[2])
                }
            }
        }
    }

    private static func pod(_ line: Line, _ number: Int? = nil) -> CoreV1.Pod {
        CoreV1.Pod {
            $0.metadata.name = number.map { "pod\($0)" } ?? line.name
            $0.metadata.namespace = "default"
            $0.metadata.uid = $0.metadata.name
            if line.says("deleted") { $0.metadata.deletionTimestamp = Timestamp(seconds: 1) }
            $0.spec.nodeName = line["node"] ?? "n1"
            $0.spec.containers = [
                CoreV1.Container { container in
                    guard let port = line.int("web") else { return }
                    container.ports = [
                        CoreV1.ContainerPort {
                            $0.name = "web"
                            $0.protocol = "TCP"
                            $0.containerPort = port
                        }
                    ]
                }
            ]
            $0.status.podIP = number.map { "10.1.\($0 / 250).\($0 % 250)" } ?? line["ip"] ?? ""
            $0.status.phase = line["phase"] ?? "Running"
            if line.says("unready") { return }
            $0.status.conditions = [
                CoreV1.PodCondition {
                    $0.type = "Ready"
                    $0.status = "True"
                }
            ]
        }
    }

    private static func slice(
        _ line: Line, _ observed: ObservedService
    ) -> DiscoveryV1.EndpointSlice {
        DiscoveryV1.EndpointSlice {
            $0.metadata.name = line.name
            $0.metadata.namespace = "default"
            $0.metadata.ownerReferences = [
                MetaV1.OwnerReference {
                    $0.kind = "Service"
                    $0.uid = line["owner"] ?? "web-uid"
                }
            ]
            $0.addressType = "IPv4"
            $0.ports = line.list("ports").map { port in
                let parts = port.split(separator: ":").map(String.init)
                return DiscoveryV1.EndpointPort {
                    $0.name = parts[0]
                    $0.protocol = "TCP"
                    $0.port = Int(parts[1])
                }
            }
            $0.endpoints = line.list("ips").map { ip in
                DiscoveryV1.Endpoint { endpoint in
                    endpoint.addresses = [ip]
                    endpoint.targetRef = observed.endpoints("IPv4").endpoints.first { $0.address == ip }?
                        .reference(in: "default")
                }
            }
        }
    }

    func describe(_ writes: [Write]) -> [String] { writes.flattened.map(describe) }

    private func describe(_ write: Write) -> String {
        switch write {
        case .create(let object, _): "create " + describe(object)
        case .update(let object, _): "update " + describe(object)
        case .delete(let object, _, _): "delete \(object.objectMeta.name)"
        case .announce(let note): "\(note.severity.rawValue) \(note.reason): \(note.message)"
        default: "?"
        }
    }

    private func describe(_ object: Message) -> String {
        if let endpoints = CoreV1.Endpoints(object) {
            let subsets = endpoints.subsets.map { subset in
                let ports = subset.ports.map { "\($0.name):\($0.port)" }.joined(separator: ",")
                let ready = subset.addresses.map(\.ip).joined(separator: ",")
                let unready = subset.notReadyAddresses.map(\.ip).joined(separator: ",")
                return "[\(ports) ready \(ready) not \(unready)]"
            }
            return "\(endpoints.metadata.name) \(subsets.joined(separator: " "))"
        }
        guard let slice = DiscoveryV1.EndpointSlice(object) else { return "?" }
        let name = slice.metadata.name.isEmpty ? slice.metadata.generateName : slice.metadata.name
        let ports = slice.ports.map { "\($0.name ?? ""):\($0.port ?? 0)" }.joined(separator: ",")
        let count = slice.endpoints.count
        if count > 9 { return "\(name) [\(ports)] \(count) endpoints" }
        let endpoints = slice.endpoints.map { endpoint in
            let flags = [
                endpoint.conditions.ready == true ? "ready" : nil,
                endpoint.conditions.serving == true ? "serving" : nil,
                endpoint.conditions.terminating == true ? "terminating" : nil, endpoint.zone,
            ]
            let hints =
                (endpoint.hints?.forZones ?? []).map { " for \($0.name)" }
                + (endpoint.hints?.forNodes ?? []).map { " on \($0.name)" }
            return "\(endpoint.addresses[0])(\(flags.compactMap { $0 }.joined(separator: " ")))\(hints.joined())"
        }
        return "\(name) [\(ports)] \(endpoints.joined(separator: " "))"
    }
}
