@testable import API
import APIErrors
import Authentication
import Foundation
import Kubernetes
@testable import Registry
import struct Registry.Operation
import SeededRandomness
import Store
import StoreCore
import Testing
import Wire

/// A debug build runs each rule, warning and quota sum that a write skips, and traps if it reports anything.
@Suite("Rules that a write skips")
struct SkippedRuleTests {
    private func world() async throws -> World {
        let world = try await World(recipeUse: .never)
        let quotas = "/api/v1/namespaces/a/resourcequotas"
        let hard = #""hard":{"pods":"1k","requests.ephemeral-storage":"1k"}"#
        try await world.must(.post(quotas, #"{"metadata":{"name":"q"},"spec":{\#(hard)}}"#))
        try await world.must(
            .merge("\(quotas)/q/status", #"{"status":{\#(hard),"used":{"pods":"0","requests.ephemeral-storage":"0"}}}"#)
        )
        return world
    }

    /// Returns nil if the write is rejected.
    private func write(_ verb: Operation.Verb, _ object: Message, isDryRun: Bool, in world: World) async throws
        -> Message?
    {
        var operation = Operation(
            caller: UserInfo(name: "admin", groups: []), verb: verb, type: object.type,
            resource: try #require(object.type.resource), namespace: "a",
            name: verb == .create ? nil : object.metadata.name)
        operation.body = .encoded(ObjectCodec.encode(object, .json), mediaType: "application/json")
        operation.write.fieldManager = "tests"
        operation.write.isDryRun = isDryRun
        guard case .object(let written, _)? = try? await world.server.registry.execute(.objects, operation) else {
            return nil
        }
        return try written.tree()
    }

    @Test("find nothing in random new objects", arguments: Seeds.of(1...3))
    func creates(seed: UInt64) async throws {
        let world = try await world()
        var objects = UnlikeObjects(random: SeededRandom(seed: seed))
        var accepted = 0
        for _ in 0..<300 where try await write(.create, objects.next(), isDryRun: true, in: world) != nil {
            accepted += 1
        }
        #expect((30..<270).contains(accepted))
    }

    @Test("find nothing in random updates", arguments: Seeds.of(1...3))
    func updates(seed: UInt64) async throws {
        let world = try await world()
        var objects = UnlikeObjects(random: SeededRandom(seed: seed))
        var accepted = 0
        for (index, json) in UnlikeObjects.typical.enumerated() {
            var first = try ObjectCodec.decode(Array(json.utf8), .json).object
            first.metadata.name = "x\(index)"
            var stored = try #require(try await write(.create, first, isDryRun: false, in: world))
            for _ in 0..<20 {
                var changed = stored
                objects.change(&changed)
                guard let written = try await write(.update, changed, isDryRun: false, in: world) else { continue }
                stored = written
                accepted += 1
            }
        }
        #expect((40..<200).contains(accepted))
    }

    @Test("let an object be updated that was stored without defaults, and with invalid parts")
    func earlierVersion() async throws {
        let world = try await world()
        let json = """
            {"apiVersion":"apps/v1","kind":"Deployment","metadata":{"name":"d","namespace":"a","uid":"1","labels":{"a":"!"}},
             "spec":{"selector":{"matchLabels":{"a":"b"}},"template":{"metadata":{"labels":{"a":"b"}},
              "spec":{"hostname":"!","containers":[{"name":"c","image":"i","readinessProbe":{"httpGet":{"port":80}}}]}}}}
            """
        let bytes = ObjectCodec.bytes(try ObjectCodec.decode(Array(json.utf8), .json).object)
        let key = world.key("deployments", "d", in: "a", group: "apps")
        _ = try await world.store.propose(Transaction(then: [.put(key: key, value: bytes)]))
        let path = "/apis/apps/v1/namespaces/a/deployments/d"
        let policy = "spec.template.spec.containers.0.imagePullPolicy"
        try await world.must(.merge("\(path)/status", #"{"status":{"replicas":1}}"#))
        #expect(try await world.must(.merge(path, #"{"spec":{"replicas":2}}"#))[policy] == nil)
        let image = Call.merge(path, #"{"spec":{"template":{"spec":{"containers":[{"name":"c","image":"j"}]}}}}"#)
        #expect(
            try await world.must(image.with("content-type", "application/strategic-merge-patch+json"))[policy]
                == "Always")
        #expect(try await world.ask(.merge(path, #"{"spec":{"template":{"spec":{"hostname":"?"}}}}"#)).status == 422)
    }

    @Test("do not include the quota of a pod whose status has other amounts, or that ends")
    func quota() async throws {
        let world = try await world()
        let pods = "/api/v1/namespaces/a/pods"
        func container(_ amount: Int) -> String {
            #"[{"name":"c","image":"i","resources":{"requests":{"ephemeral-storage":"\#(amount)"}}}]"#
        }
        try await world.must(.post(pods, #"{"metadata":{"name":"p"},"spec":{"containers":\#(container(2))}}"#))
        for (phase, amount, used) in [("Running", 2, 2), ("Running", 5, 5), ("Running", 2, 2), ("Failed", 2, 0)] {
            try await world.must(
                .merge(
                    "\(pods)/p/status", #"{"status":{"phase":"\#(phase)","containerStatuses":\#(container(amount))}}"#))
            let quota = try await world.must(.get("/api/v1/namespaces/a/resourcequotas/q"))
            #expect(quota.text.contains(#""requests.ephemeral-storage":"\#(used)""#))
        }
    }
}
