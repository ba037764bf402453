@testable import API
import APIClient
import Authentication
import InProcess
import Kubernetes
@testable import Registry
import SeededRandomness
import Store
import StoreCore
import Testing
import Wire

@Suite("Lists and watches of one node, name or namespace")
struct NodeSelectionTests {
    let pods = "/api/v1/namespaces/a/pods"

    /// Creates, binds, changes or deletes one of a few pods.
    private func change(_ world: World, _ random: inout SeededRandom) async throws {
        let (name, node) = ("p\(random.next() % 12)", "n\(random.next() % 3)")
        let pods = "/api/v1/namespaces/\(random.next() % 2 == 0 ? "a" : "b")/pods"
        let spec =
            #""spec":{"nodeName":"\#(random.next() % 2 == 0 ? node : "")","containers":[{"name":"c","image":"i"}]}"#
        let calls: [Call] = [
            .post(pods, #"{"metadata":{"name":"\#(name)"},\#(spec)}"#),
            .post("\(pods)/\(name)/binding", #"{"metadata":{"name":"\#(name)"},"target":{"name":"\#(node)"}}"#),
            .merge("\(pods)/\(name)", #"{"metadata":{"labels":{"v":"\#(random.next() % 2)"}}}"#),
            .delete("\(pods)/\(name)?gracePeriodSeconds=0"),
        ]
        let answer = try await world.ask(calls[Int(random.next() % 4)])
        #expect([200, 201, 404, 409].contains(answer.status))
    }

    @Test("a list has the node's pods at any revision, also in pages", arguments: Seeds.of(1...3))
    func lists(seed: UInt64) async throws {
        let world = try await World()
        var random = SeededRandom(seed: seed)
        let first = world.store.revision.number
        for _ in 0..<200 { try await change(world, &random) }
        var found = 0
        for revision in first...world.store.revision.number {
            let path = revision % 2 == 0 ? pods : "/api/v1/pods"
            let exact = "resourceVersion=\(revision)&resourceVersionMatch=Exact"
            let all = try await world.must(.get("\(path)?\(exact)"))
            let expected = (0..<all.count("items")).filter { all["items.\($0).spec.nodeName"] == "n1" }
                .compactMap { all["items.\($0).metadata.uid"] }
            var (uids, next): ([String], String?) = ([], exact)
            while let query = next {
                let page = try await world.must(.get("\(path)?fieldSelector=spec.nodeName%3Dn1&limit=2&\(query)"))
                uids += page.each("metadata.uid")
                next = page["metadata.continue"].map { "continue=\($0)" }
            }
            #expect(uids == expected, "revision \(revision)")
            found = max(found, uids.count)
        }
        #expect(found > 2)
    }

    @Test("a list reads no pods of other nodes, also after a restart")
    func work() async throws {
        let world = try await World()
        for index in 0..<100 { try await world.pod("p\(index)", node: "n\(index % 50)") }
        let restarted = try world.anotherServer()
        defer { restarted.stop() }
        let call = Call.get("/api/v1/pods?fieldSelector=spec.nodeName%3Dn7")
        #expect(try await world.ask(call, of: restarted).each("metadata.name") == ["p57", "p7"])
        for server in [world.server, restarted] {
            var operation = Operation(caller: .system, verb: .list, of: CoreV1.Pod.messageType)
            operation.list.fieldSelector = "spec.nodeName=n7"
            let prefix = server.registry.hub.range(of: operation.type, namespace: nil).start
            let source = server.registry.source(
                of: operation, try .init(operation), below: prefix, at: world.store.revision)
            #expect(source.names?.count == 2)
        }
    }

    @Test("a live watch gets the same events as one from the log", arguments: Seeds.of(1...3))
    func watches(seed: UInt64) async throws {
        let world = try await World()
        let client = InProcessClient(server: world.server, as: UserInfo(name: "admin", groups: ["system:masters"]))
        let start = ResourceVersion("\(world.store.revision)")
        let selections: [(String?, String)] = [
            (nil, "spec.nodeName=n1"), ("a", "spec.nodeName=n1"), (nil, "spec.nodeName="), (nil, "spec.nodeName!=n1"),
            (nil, "metadata.name=p1"), ("b", "metadata.name=p1"), ("b", ""),
        ]
        func watch(_ namespace: String?, _ fields: String) async throws -> any WatchStream {
            var options = WatchOptions(resourceVersion: start)
            options.selection.fields = fields
            return try await client.watch(ResourceAddress(CoreV1.Pod.messageType, namespace: namespace), options)
        }
        var streams: [any WatchStream] = []
        for (namespace, fields) in selections { streams.append(try await watch(namespace, fields)) }
        var random = SeededRandom(seed: seed)
        for _ in 0..<300 { try await change(world, &random) }
        for (namespace, fields) in selections { streams.append(try await watch(namespace, fields)) }
        world.server.stop()
        var histories: [[String]] = []
        for stream in streams {
            var events: [String] = []
            while let event = await stream.next() {
                switch event {
                case .added(let object): events.append("added \(try object.metadata().resourceVersion)")
                case .modified(let object): events.append("modified \(try object.metadata().resourceVersion)")
                case .deleted(let object): events.append("deleted \(try object.metadata().resourceVersion)")
                case .bookmark, .error: Issue.record("\(event)")
                }
            }
            histories.append(events)
        }
        #expect(histories.allSatisfy { !$0.isEmpty })
        #expect(histories.prefix(selections.count) == histories.suffix(selections.count))
    }

    @Test("a change is offered only to the watches that can want it")
    func recipients() async throws {
        let world = try await World()
        var index = SessionIndex()
        for number in 0..<20 {
            for (namespace, fields) in [
                (nil, "spec.nodeName=n\(number)"), ("a", "metadata.name=p\(number)"), ("other-\(number)", ""),
            ] {
                var operation = Operation(
                    caller: .system, verb: .watch, of: CoreV1.Pod.messageType, namespace: namespace)
                operation.list.fieldSelector = fields
                index.add(try world.server.registry.watch(operation))
            }
        }
        let pod = CoreV1.Pod { ($0.metadata.name, $0.spec.nodeName) = ("p3", "n5") }
        let event = ObjectEvent(
            type: pod.tree.type, subject: ObjectIdentifier(pod.tree.type), revision: .none, namespace: "a",
            object: ObjectCodec.bytes(pod.tree), previous: nil)
        let interests = index.deliveries(of: [event]).flatMap { $0.sessions.values.map(\.interest) }
        #expect(interests.count == 2 && Set(interests) == [.node("n5"), .name("p3", namespace: "a")])
    }
}
