@testable import API
import Kubernetes
@testable import Registry
import Synchronization
import Testing
import Wire

@Suite("Metrics of kubelets")
struct KubeletMetricsTests {
    /// What a kubelet says, `seconds` after the clock's beginning.
    private static func text(at seconds: Double, cpu: Double, startedAt start: Double = 0) -> String {
        let time = Int(seconds * 1_000)
        return """
            # HELP container_cpu_usage_seconds_total [STABLE] Cumulative cpu time consumed by the container in core-seconds
            # TYPE container_cpu_usage_seconds_total counter
            container_cpu_usage_seconds_total{container="main",namespace="a",pod="web"} \(cpu) \(time)
            container_cpu_usage_seconds_total{container="main",namespace="a",pod="half"} 1 \(time)
            container_memory_working_set_bytes{container="main",namespace="a",pod="web"} 1.048576e+07 \(time)
            container_start_time_seconds{container="main",namespace="a",pod="web"} \(start) \(time)
            node_cpu_usage_seconds_total \(cpu * 2) \(time)
            node_memory_working_set_bytes 2.097152e+07 \(time)
            scrape_error 0

            """
    }

    private static let pod = CoreV1.Pod {
        ($0.metadata.namespace, $0.metadata.name, $0.spec.nodeName) = ("a", "web", "n1")
    }
    private static let node = CoreV1.Node { $0.metadata.name = "n1" }
    private static let now = Timestamp(seconds: 100)

    private static func usage(_ texts: String...) throws -> MeasuredUsage {
        var usage = MeasuredUsage()
        for text in texts { usage.record(["n1": try KubeletMetrics(text: Array(text.utf8), now: now)]) }
        return usage
    }

    @Test("become a rate with the second measurement")
    func rate() throws {
        let once = try Self.usage(Self.text(at: 20, cpu: 1))
        #expect(once.metrics(of: Self.node, now: Self.now) == nil)
        #expect(once.metrics(of: Self.pod, now: Self.now) == nil)
        let twice = try Self.usage(Self.text(at: 20, cpu: 1), Self.text(at: 35.5, cpu: 4.1))
        let node = try #require(twice.metrics(of: Self.node, now: Self.now))
        #expect(node.usage.mapValues(\.text) == ["cpu": "400m", "memory": "20Mi"])
        #expect(node.window == "15.5s")
        #expect(node.timestamp == Timestamp(seconds: 35))
        let pod = try #require(twice.metrics(of: Self.pod, now: Self.now))
        #expect(pod.containers.map(\.name) == ["main"])
        #expect(pod.containers.first?.usage.mapValues(\.text) == ["cpu": "200m", "memory": "10Mi"])
    }

    @Test("keep the rate while the kubelet has no newer measurement")
    func repeated() throws {
        let (first, second) = (Self.text(at: 20, cpu: 1), Self.text(at: 30, cpu: 2))
        #expect(try Self.usage(first, second, second).metrics(of: Self.pod, now: Self.now)?.window == "10s")
    }

    @Test("need one measurement only of a container that has just started")
    func fresh() throws {
        let pod = try Self.usage(Self.text(at: 30, cpu: 3, startedAt: 18)).metrics(of: Self.pod, now: Self.now)
        #expect(pod?.containers.first?.usage["cpu"]?.text == "250m")
        #expect(pod?.window == "12s")
        #expect(try Self.usage(Self.text(at: 30, cpu: 3, startedAt: 21)).metrics(of: Self.pod, now: Self.now) == nil)
    }

    @Test("begin again after a restart of the container, and after an answer that did not come")
    func interrupted() throws {
        let restarted = try Self.usage(Self.text(at: 20, cpu: 5), Self.text(at: 35, cpu: 9, startedAt: 30))
        #expect(restarted.metrics(of: Self.pod, now: Self.now) == nil)
        var silent = try Self.usage(Self.text(at: 20, cpu: 1), Self.text(at: 35, cpu: 2))
        silent.record([:])
        #expect(silent.isEmpty)
        #expect(silent.metrics(of: Self.node, now: Self.now) == nil)
    }

    @Test("say nothing after the kubelet's clock was set anew")
    func clock() throws {
        let usage = try Self.usage(Self.text(at: 20, cpu: 1), Self.text(at: 9e15, cpu: 2))
        #expect(usage.metrics(of: Self.node, now: Self.now) == nil)
    }

    @Test("leave out a pod of which a container is not complete")
    func incomplete() throws {
        let read = try KubeletMetrics(text: Array(Self.text(at: 20, cpu: 1).utf8), now: Self.now)
        #expect(read.pods.keys.map(\.name) == ["web"])
    }

    @Test(
        "are refused if a line has no value",
        arguments: [
            "node_cpu_usage_seconds_total", "node_cpu_usage_seconds_total none",
            "node_cpu_usage_seconds_total 1 x", "node_cpu_usage_seconds_total 1 2 3",
            "container_start_time_seconds{pod=\"a 1", "container_start_time_seconds{pod} 1",
            "container_start_time_seconds{pod=\"a\\",
        ])
    func malformed(line: String) {
        #expect(throws: KubeletMetrics.Malformed(line: line)) {
            try KubeletMetrics(text: Array(line.utf8), now: Self.now)
        }
    }

    @Test("lose only the pod of an impossible value", arguments: ["NaN", "-1", "+Inf"])
    func impossible(value: String) throws {
        let text = """
            \(Self.text(at: 20, cpu: 1))
            container_start_time_seconds{container="main",namespace="a",pod="web"} \(value)
            container_memory_working_set_bytes{container="main",namespace="a",pod="half"} \(value)
            """
        #expect(
            try KubeletMetrics(text: Array(text.utf8), now: Self.now)
                == KubeletMetrics(text: Array(Self.text(at: 20, cpu: 1).utf8), now: Self.now))
    }

    @Test("take values of any size, and escaped labels")
    func extremes() throws {
        let lines = [
            #"container_cpu_usage_seconds_total{pod="a\"\\\n}",namespace="b",} 1e300"#,
            #"container_memory_working_set_bytes{pod="a\"\\\n}",namespace="b"} 1e300"#,
            "container_start_time_seconds{pod=\"a\\\"\\\\\\n}\",namespace=\"b\"} 1e300 9223372036854775807",
        ]
        let read = try KubeletMetrics(text: Array(lines.joined(separator: "\n").utf8), now: Self.now)
        let point = try #require(read.pods[KubeletMetrics.PodKey(namespace: "b", name: "a\"\\\n}")]?[""])
        #expect(point.memoryBytes == .max)
    }

    // MARK: Through the API

    private static let metrics = "/apis/metrics.k8s.io/v1beta1"

    private func isDiscovered(_ world: World) async throws -> Bool {
        try await world.must(.get("/apis")).each("name", in: "groups").contains("metrics.k8s.io")
    }

    @Test("are in the API while nodes report, and one that does not answer is left out")
    func served() async throws {
        let answers = Mutex(["10.0.0.1": Self.text(at: 20, cpu: 1)])
        let servers = FakeServers { (request) throws(ForwardingFailure) in
            guard let text = answers.withLock({ $0[request.server.host] }) else {
                throw ForwardingFailure("connection refused")
            }
            return .text(text)
        }
        let world = try await World(forwarder: servers)
        _ = try await world.server.readKubeletMetrics()
        #expect(try await !isDiscovered(world))
        for (name, address) in [("n1", "10.0.0.1"), ("n2", "10.0.0.2")] {
            try await world.must(.post("/api/v1/nodes", #"{"metadata":{"name":"\#(name)"}}"#))
            try await world.must(
                .merge(
                    "/api/v1/nodes/\(name)/status",
                    #"{"status":{"addresses":[{"type":"InternalIP","address":"\#(address)"}]}}"#))
        }
        #expect(try await world.server.readKubeletMetrics() == ["n2": "connection refused"])
        #expect(try await isDiscovered(world))
        #expect(
            Set(servers.requests.map(\.line)) == [
                "GET https://10.0.0.1:10250/metrics/resource", "GET https://10.0.0.2:10250/metrics/resource",
            ])
        answers.withLock { $0["10.0.0.1"] = Self.text(at: 30, cpu: 2) }
        _ = try await world.server.readKubeletMetrics()
        let list = try await world.must(.get("\(Self.metrics)/nodes"))
        #expect(list.each("metadata.name") == ["n1"])
        #expect(list.each("usage.cpu") == ["200m"])
        #expect(try await world.ask(.get("\(Self.metrics)/nodes/n2")).status == 404)
        answers.withLock { $0 = [:] }
        _ = try await world.server.readKubeletMetrics()
        #expect(try await isDiscovered(world))
        #expect(try await world.must(.get("\(Self.metrics)/nodes")).each("metadata.name").isEmpty)
        for name in ["n1", "n2"] { try await world.must(.delete("/api/v1/nodes/\(name)")) }
        _ = try await world.server.readKubeletMetrics()
        #expect(try await !isDiscovered(world))
    }

    @Test("are in the API before the server's simulated nodes have registered")
    func simulated() async throws {
        let world = try await World()
        _ = try await world.server.readKubeletMetrics(simulatesNodes: true)
        #expect(try await isDiscovered(world))
    }

    @Test("are refused if they are too large")
    func tooLarge() async throws {
        let servers = FakeServers { _ in .text(String(repeating: "#", count: 9 << 20)) }
        let world = try await World(forwarder: servers)
        try await world.must(.post("/api/v1/nodes", #"{"metadata":{"name":"n1"}}"#))
        try await world.must(
            .merge("/api/v1/nodes/n1/status", #"{"status":{"addresses":[{"type":"InternalIP","address":"10.0.0.1"}]}}"#)
        )
        #expect(try await world.server.readKubeletMetrics().keys.sorted() == ["n1"])
    }
}
