import API
import APIClient
import APIErrors
import Audit
import Authentication
import InProcess
import Kubernetes
import Registry
import SeededRandomness
import Store
import StoreCore
import Testing
import Wire

@Suite("A transaction of components")
struct TransactionTests {
    private let maps = ResourceAddress(CoreV1.ConfigMap.messageType, namespace: "a")

    private func client(_ world: World, _ name: String = "one") -> InProcessClient {
        InProcessClient(server: world.server, as: UserInfo(name: name, groups: ["system:masters"]))
    }

    private func audited() async throws -> (World, RecordedEvents) {
        let events = RecordedEvents()
        let rule = "{level: RequestResponse, users: [one, other], omitStages: [RequestReceived]}"
        let policy = try AuditPolicy(
            Value(yaml: Array("apiVersion: audit.k8s.io/v1\nkind: Policy\nrules: [\(rule)]".utf8)))
        return (try await World(audit: AuditLog(policy: policy, backends: [events]), recipeUse: .never), events)
    }

    private func create(_ name: String, _ client: any APIClient) async throws(APIError) -> Message {
        try await client.create(CoreV1.ConfigMap { $0.metadata.name = name }.tree, at: maps, WriteOptions())
    }

    /// Creates, changes or deletes one of a few pods and ConfigMaps.
    private func request(_ client: any APIClient, _ random: inout SeededRandom) async throws(APIError) -> Message {
        var object =
            random.chance(permille: 500)
            ? CoreV1.ConfigMap().tree
            : CoreV1.Pod { $0.spec.containers = [CoreV1.Container { ($0.name, $0.image) = ("c", "i") }] }.tree
        object.objectMeta.name = random.pick(["x", "y"])
        object.objectMeta.namespace = "a"
        object.objectMeta.finalizers = random.pick([[], ["example.com/wait"]])
        let address = ResourceAddress(of: object)
        switch random.pick(Array(0..<4)) {
        case 0: return try await client.create(object, at: ResourceAddress(object.type, namespace: "a"), WriteOptions())
        case 1:
            return try await client.delete(
                address, DeleteOptions(propagation: random.pick([.background, .foreground])))
        case 2:
            return try await client.patch(
                address, Patch(.merge, json: #"{"metadata":{"finalizers":null}}"#), WriteOptions())
        default:
            object = try await client.get(address)
            object.objectMeta.labels["n"] = random.pick(["1", "2"])
            return try await client.update(object, at: address, WriteOptions())
        }
    }

    @Test("has the results, watch events and audit events of single writes", arguments: Seeds.of(1...3))
    func sameAsSingleWrites(seed: UInt64) async throws {
        var seen: [[String]] = []
        for isTransaction in [false, true] {
            let (world, events) = try await audited()
            let start = world.store.revision
            var random = SeededRandom(seed: seed)
            var lines: [String] = []
            for _ in 0..<30 {
                var answers: [Message] = []
                func work() async {
                    for name in ["one", "other", "one", "other"] {
                        do throws(APIError) { answers.append(try await request(client(world, name), &random)) } catch {
                            lines.append(error.message)
                        }
                    }
                }
                if isTransaction {
                    let versions = try #require(await client(world).transaction(work))
                    answers = answers.map { $0.type.hasObjectMeta ? versions.applied(to: $0) : $0 }
                } else {
                    await work()
                }
                lines += answers.map { String(decoding: ObjectCodec.encode($0, .json), as: UTF8.self) }
            }
            for resource in ["pods", "configmaps"] {
                let path = "/api/v1/namespaces/a/\(resource)?watch=1&timeoutSeconds=1&resourceVersion=\(start.number)"
                lines += try await world.must(.get(path)).text.split(separator: "\n").map(String.init)
            }
            seen.append(lines + events.text.split(separator: #""kind":"Event""#).map(String.init))
            #expect(lines.contains { $0.contains("DELETED") } && events.all.count >= 120)
        }
        for (single, together) in zip(seen[0], seen[1]) { try #require(single == together) }
        #expect(seen[0].count == seen[1].count)
    }

    @Test("stores nothing if another client changes one of its objects, and its first write is repeated")
    func overtaken() async throws {
        let (world, events) = try await audited()
        let client = client(world)
        let sent = try await client.send { () async throws(APIError) in
            try await create("first", client)
        } with: {
            await #expect(throws: Never.self) {
                _ = try await create("second", client)
                #expect(try await world.ask(.get("/api/v1/namespaces/a/configmaps/first")).status == 404)
                try await world.configMap("second", v: "theirs")
            }
        }
        #expect(sent.versions == nil && sent.answer.objectMeta.resourceVersion == "\(world.store.revision.number)")
        #expect(try await world.must(.get("/api/v1/namespaces/a/configmaps/second"))["data.v"] == "theirs")
        #expect(events.all.map { $0["responseStatus.code"] } == ["409", "409", "201"])
    }

    @Test("leaves out the writes that call a webhook, which are sent once afterwards")
    func webhooks() async throws {
        let webhooks = FakeWebhooks()
        let world = try await webhooks.world()
        try await world.webhook("validating", "w", operations: #"["CREATE"]"#)
        let client = client(world)
        let results = await client.send(each: ["x", "", "y"]) { (name: String) async throws(APIError) in
            guard name.isEmpty else { return try await create(name, client) }
            let secret = CoreV1.Secret { $0.metadata.name = "s" }.tree
            return try await client.create(secret, at: ResourceAddress(secret.type, namespace: "a"), WriteOptions())
        }
        let written = try results.map { try $0.get().objectMeta }
        #expect(written.map(\.name) == ["x", "s", "y"] && webhooks.reviews.count == 2)
        #expect(written[1].resourceVersion == "\(world.store.revision.number - 2)")
    }
}
