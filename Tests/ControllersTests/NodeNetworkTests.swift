import APIClient
import APIErrors
import FakeAPI
import Kubernetes
import Logging
import SeededRandomness
import Testing
import Wire

@testable import Controllers

@Suite("Nodes get")
struct NodeNetworkTests {
    private func node(_ name: String, _ network: String = "") -> CoreV1.Node {
        CoreV1.Node { ($0.metadata.name, $0.spec.podCIDR) = (name, network) }
    }

    private func network(_ decision: Decision) -> String? {
        guard case .update(let tree, _)? = decision.writes.first else { return nil }
        return CoreV1.Node(tree)?.spec.podCIDRs.first
    }

    @Test("a network for their pods, each its own, while there are some")
    func networks() throws {
        let range = try #require(IPv4Range("10.244.0.0/22"))
        var pool = NodeNetworkPool(try #require(NodeNetworks(range: range, bits: 24)))
        pool.observe(node("old", "10.244.1.0/24"))
        pool.observe(node("foreign", "10.9.0.0/24"))
        #expect(network(pool.decide(node("a"))) == "10.244.0.0/24")
        #expect(network(pool.decide(node("a"))) == "10.244.0.0/24", "until the write succeeds")
        #expect(pool.decide(node("a", "10.244.0.0/24")).writes.isEmpty)
        #expect(network(pool.decide(node("b"))) == "10.244.2.0/24")
        #expect(network(pool.decide(node("c"))) == "10.244.3.0/24")
        let refusal = pool.decide(node("d"))
        guard case .announce(let note)? = refusal.writes.first else { return #expect(Bool(false)) }
        #expect(note.message == "Node d status is now: CIDRNotAvailable" && refusal.requeueAfter != nil)
        pool.observe(ObjectKey(name: "old"), nil)
        #expect(network(pool.decide(node("d"))) == "10.244.1.0/24")
    }

    @Test("a network of each family")
    func families() throws {
        let range = try #require(IPv4Range("10.244.0.0/16"))
        var networks = try #require(NodeNetworks(range: range, bits: 24))
        networks.ipv6 = IPv6NodeNetworks("fd00:10:244::/63", bits: 64)
        #expect(networks.description == "10.244.0.0/16,fd00:10:244::/63")
        var pool = NodeNetworkPool(networks)
        var old = node("old", "10.244.0.0/24")
        old.spec.podCIDRs = ["10.244.0.0/24", "fd00:10:244::/64"]
        pool.observe(old)
        guard case .update(let tree, _)? = pool.decide(node("a")).writes.first else { return #expect(Bool(false)) }
        #expect(CoreV1.Node(tree)?.spec.podCIDRs == ["10.244.1.0/24", "fd00:10:244:1::/64"])
        #expect(pool.decide(node("b")).requeueAfter != nil, "there are two IPv6 networks")
        pool.observe(ObjectKey(name: "old"), nil)
        #expect(pool.decide(node("b")).requeueAfter == nil)
    }

    private func pool(_ range: String, bits: Int) throws -> NodeNetworkPool {
        let range = try #require(IPv4Range(range))
        return NodeNetworkPool(try #require(NodeNetworks(range: range, bits: bits)))
    }

    @Test(
        "no network that overlaps one of another size or spelling",
        arguments: [
            ("10.244.0.0/23", "10.244.2.0/24"), ("10.244.0.128/25", "10.244.1.0/24"),
            ("10.244.1.7/23", "10.244.2.0/24"), ("010.244.000.0/24", "10.244.1.0/24"),
            ("::ffff:10.244.0.0/119", "10.244.2.0/24"), ("10.244.0.0/22", "none"), ("10.0.0.0/8", "none"),
            ("0.0.0.0/0", "none"), ("10.244.4.0/22", "10.244.0.0/24"), ("fd00::/64", "10.244.0.0/24"),
        ])
    func otherSizes(old: String, expected: String) throws {
        var pool = try pool("10.244.0.0/22", bits: 24)
        pool.observe(node("old", old))
        #expect(network(pool.decide(node("new"))) ?? "none" == expected)
    }

    @Test("no IPv6 network that overlaps one of another size, in any position")
    func otherIPv6Sizes() throws {
        let range = try #require(IPv4Range("10.244.0.0/16"))
        var networks = try #require(NodeNetworks(range: range, bits: 24))
        networks.ipv6 = IPv6NodeNetworks("fd00::/60", bits: 64)
        var pool = NodeNetworkPool(networks)
        var old = node("old", "fd00::/62")
        old.spec.podCIDRs = ["fd00::/62", "10.244.0.0/24"]
        pool.observe(old)
        pool.observe(node("small", "fd00:0:0:4:1::/80"))
        guard case .update(let tree, _)? = pool.decide(node("a")).writes.first else { return #expect(Bool(false)) }
        #expect(CoreV1.Node(tree)?.spec.podCIDRs == ["10.244.1.0/24", "fd00:0:0:5::/64"])
    }

    @Test("another network if the one that could not be written overlaps a new node's")
    func overtaken() throws {
        var pool = try pool("10.244.0.0/23", bits: 24)
        #expect(network(pool.decide(node("a"))) == "10.244.0.0/24")
        pool.observe(node("a"))
        pool.observe(node("preset", "10.244.0.0/25"))
        #expect(network(pool.decide(node("a"))) == "10.244.1.0/24")
        pool.observe(ObjectKey(name: "preset"), nil)
        #expect(network(pool.decide(node("b"))) == nil, "either write may still succeed")
        pool.observe(node("a", "10.244.1.0/24"))
        #expect(network(pool.decide(node("b"))) == "10.244.0.0/24")
    }

    @Test(
        "a network exactly when one overlaps no other, while nodes of all sizes come and go",
        arguments: Seeds.of(0..<20).map { Int($0) })
    func churn(seed: Int) throws {
        var random = SeededRandom(seed: UInt64(seed))
        var pool = try pool("10.0.0.0/24", bits: 28)
        let all = (0..<16).compactMap { IPv4Range("10.0.0.\($0 * 16)/28") }
        var taken: [String: IPv4Range] = [:]
        for _ in 0..<200 {
            let name = "n\(Int.random(in: 0..<16, using: &random))"
            if taken.removeValue(forKey: name) != nil {
                pool.observe(ObjectKey(name: name), nil)
                continue
            }
            if Bool.random(using: &random) {
                let hostBits = Int.random(in: 2...6, using: &random)
                let first = (Int.random(in: 0..<256, using: &random) >> hostBits) << hostBits
                taken[name] = IPv4Range("10.0.0.\(first)/\(32 - hostBits)")
            } else {
                let free = all.filter { part in !taken.values.contains { $0.overlaps(part) } }
                taken[name] = network(pool.decide(node(name))).flatMap { IPv4Range($0) }
                #expect(taken[name].map { free.contains($0) } ?? free.isEmpty)
            }
            pool.observe(node(name, taken[name]?.description ?? ""))
        }
    }

    @Test("no network of a node that the informer has missed, after a restart and refused writes")
    func laggingInformer() async throws {
        let time = ManualTime()
        let api = FakeAPI(time: time)
        var settings = ControllerSettings()
        settings.nodeNetworks = IPv4Range("10.244.0.0/16").flatMap { NodeNetworks(range: $0, bits: 24) }
        func networks() -> [IPv4Range] { api.all(CoreV1.Node.self).compactMap { IPv4Range($0.spec.podCIDR) } }
        for round in 0..<2 {
            let controllers = ControllerSet(
                clients: { _ in api }, time: time, logger: Logger(label: "test"), settings: settings)
            let task = Task { await controllers.run([NodeNetworkController.name]) }
            api.failNext("update", "nodes", with: .timeout())
            _ = try await api.create(node("first-\(round)"))
            #expect(await time.advance { networks().count == round * 12 + 1 })
            api.failNext("watch", "nodes", with: .serviceUnavailable("restarting"))
            api.breakWatches()
            _ = try await api.create(node("preset-\(round)", round == 0 ? "10.244.2.0/23" : "10.244.16.0/21"))
            for number in 0..<10 { _ = try await api.create(node("a-\(round)-\(number)")) }
            api.compact()
            #expect(await time.advance { networks().count == round * 12 + 12 })
            task.cancel()
            await task.value
        }
        let given = networks()
        #expect(given.allSatisfy { one in given.count { $0.overlaps(one) } == 1 })
    }

    @Test("IPv6 networks of a range that has one to 65,536 of them")
    func ipv6Sizes() {
        for (text, bits) in [
            ("fd00::/48", 65), ("fd00::/65", 64), ("10.0.0.0/16", 24), ("fd00::/0", 8), ("fd00::", 64),
        ] {
            #expect(IPv6NodeNetworks(text, bits: bits) == nil)
        }
        #expect(IPv6NodeNetworks("fd00::/48", bits: 64) != nil)
    }

    @Test("no networks out of a range that has none of their size")
    func sizes() throws {
        let range = try #require(IPv4Range("10.244.0.0/16"))
        for bits in [8, 15, 31, 99] { #expect(NodeNetworks(range: range, bits: bits) == nil) }
    }

    @Test("more time for what they keep the more there are, and not another one with each node")
    func cacheTimes() {
        var time = CacheTime()
        for (count, seconds) in [(1, 0), (100, 0), (101, 15), (95, 15), (89, 0), (5000, 300), (1800, 300), (1000, 60)] {
            #expect(time.seconds(nodeCount: count) == seconds, "\(count) nodes")
        }
        #expect(NodeTTLController.writes(node("a"), seconds: 15).count == 1)
        var told = node("a")
        told.metadata.annotations = ["node.alpha.kubernetes.io/ttl": "15"]
        #expect(NodeTTLController.writes(told, seconds: 15).isEmpty)
    }
}

extension NodeNetworkPool {
    fileprivate mutating func observe(_ node: CoreV1.Node) { observe(ObjectKey(of: node.tree), node) }
}

@Suite("Of many pods that have ended")
struct EndedPodTests {
    @Test("evicted ones are deleted first, then the oldest")
    func limit() {
        let pods = [("new", 9, false), ("b", 1, false), ("a", 1, false), ("evicted", 8, true)].map {
            name, age, isEvicted in
            CoreV1.Pod {
                $0.metadata.name = name
                $0.metadata.creationTimestamp = Timestamp(seconds: Int64(age))
                $0.status.phase = "Failed"
                $0.status.reason = isEvicted ? "Evicted" : ""
            }
        }
        let names = PodCollector.limit(pods, to: 1).map { write in
            if case .delete(let pod, let options, _) = write, options.gracePeriodSeconds == 0 {
                return pod.objectMeta.name
            }
            return "?"
        }
        #expect(names == ["evicted", "a", "b"])
        #expect(PodCollector.limit(pods, to: 4).isEmpty)
    }
}
