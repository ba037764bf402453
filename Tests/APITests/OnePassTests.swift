@testable import API
import APIErrors
import Authentication
import Foundation
@testable import Registry
import struct Registry.Operation
import SeededRandomness
import Testing
import Wire

/// A debug build also compares each create in the one pass with the general path, and traps if they differ.
@Suite("Creates in one pass")
struct OnePassTests {
    /// More can be compared by hand: ONE_PASS_SEEDS=100.
    private static let seeds = ProcessInfo.processInfo.environment["ONE_PASS_SEEDS"].flatMap(UInt64.init) ?? 3

    private let pods = "/api/v1/namespaces/a/pods"
    private let pod = #"{"metadata":{"generateName":"p-"},"spec":{"containers":[{"name":"c","image":"i"}]}}"#

    private func passed(_ world: World) -> Int { world.server.registry.onePassCount.value }

    /// Returns the response to a dry run, without the server's random choices.
    private func create(_ body: Operation.Body, of type: MessageType, in world: World) async throws -> String {
        var operation = Operation(
            caller: UserInfo(name: "admin", groups: []), verb: .create, type: type,
            resource: try #require(type.resource),
            namespace: "a")
        operation.body = body
        operation.write.fieldManager = "tests"
        operation.write.isDryRun = true
        var text: String
        do throws(APIError) {
            guard case .object(let object, _) = try await world.server.registry.execute(.objects, operation) else {
                return "no object"
            }
            text = "created " + String(decoding: ObjectCodec.encode(try object.tree(), .json), as: UTF8.self)
        } catch { text = error.message }
        return "\(text) \(operation.warnings.all)".replacingOccurrences(
            of: #"00000000-0000-4000-8000-\w{12}|[bcdfghj-np-tv-xz24-9]{3}bb(?![a-z])"#, with: "",
            options: .regularExpression)
    }

    private func bodies(_ object: Message) -> [Operation.Body] {
        [
            .encoded(ObjectCodec.encode(object, .json), mediaType: "application/json"),
            .encoded(ObjectCodec.encodeForEtcd(object), mediaType: MediaType.protobuf.rawValue), .tree(object),
        ]
    }

    @Test("take typical objects of each kind, in each encoding", arguments: UnlikeObjects.typical.indices)
    func typical(index: Int) async throws {
        let world = try await World(recipeUse: .never)
        let json = Array(UnlikeObjects.typical[index].utf8)
        let object = try ObjectCodec.decode(json, .json).object
        for body in [.encoded(json, mediaType: "application/json")] + bodies(object) {
            let response = try await create(body, of: object.type, in: world)
            #expect(response.hasPrefix("created"), "\(response)")
        }
        #expect(passed(world) == 4)
    }

    @Test("have the results of the general path for random objects", arguments: 1...seeds)
    func sameResults(seed: UInt64) async throws {
        let worlds = [try await World(recipeUse: .never), try await World(recipeUse: .never, usesOnePass: false)]
        var objects = UnlikeObjects(random: SeededRandom(seed: seed))
        var created = 0
        for step in 0..<400 {
            let object = try objects.next()
            let body = bodies(object)[step % 3]
            let response = try await create(body, of: object.type, in: worlds[0])
            try #require(response == (try await create(body, of: object.type, in: worlds[1])), "step \(step)")
            if response.hasPrefix("created") { created += 1 }
        }
        #expect(
            (50..<350).contains(created) && passed(worlds[0]) > created * 3 / 4, "\(passed(worlds[0])) of \(created)")
        #expect(passed(worlds[1]) == 0)
    }

    @Test("have the results of the general path for damaged bodies", arguments: [0, 1])
    func damagedBodies(encoding: Int) async throws {
        let worlds = [try await World(recipeUse: .never), try await World(recipeUse: .never, usesOnePass: false)]
        var random = SeededRandom(seed: 1)
        for step in 0..<400 {
            let object = try ObjectCodec.decode(Array(random.pick(UnlikeObjects.typical).utf8), .json).object
            guard case .encoded(var bytes, let mediaType) = bodies(object)[encoding] else { continue }
            let place = random.below(bytes.count)
            let piece = bytes.dropFirst(random.below(bytes.count)).prefix(random.below(3))
            bytes.replaceSubrange(place...place, with: step % 2 == 0 ? piece : [UInt8(random.below(256))])
            let response = try await create(.encoded(bytes, mediaType: mediaType), of: object.type, in: worlds[0])
            let expected = try await create(.encoded(bytes, mediaType: mediaType), of: object.type, in: worlds[1])
            try #require(response == expected, "step \(step)")
        }
        #expect(passed(worlds[0]) > 10)
    }

    @Test("are subject to validating admission")
    func validatingAdmission() async throws {
        let webhooks = FakeWebhooks()
        let world = try await webhooks.world()
        try await world.webhook("validating", "v")
        try await world.configMap("m")
        #expect(webhooks.reviews.map { $0["name"] } == ["m"] && passed(world) == 1)
        try await world.must(
            .merge(
                "/api/v1/namespaces/a", #"{"metadata":{"labels":{"pod-security.kubernetes.io/enforce":"restricted"}}}"#)
        )
        #expect(try await world.ask(.post(pods, pod)).status == 403)
        #expect(passed(world) == 2)
    }

    @Test("leave an object to the general path if a mutating webhook may want it")
    func mutatingWebhook() async throws {
        let webhooks = FakeWebhooks()
        let world = try await webhooks.world()
        try await world.webhook("mutating", "m")
        try await world.configMap("m")
        #expect(webhooks.reviews.count == 1 && passed(world) == 0)
        try await world.must(.post(pods, pod))
        #expect(passed(world) == 1)
    }

    @Test("count against a quota")
    func quota() async throws {
        let world = try await World()
        let quotas = "/api/v1/namespaces/a/resourcequotas"
        try await world.must(.post(quotas, #"{"metadata":{"name":"q"},"spec":{"hard":{"pods":"1"}}}"#))
        try await world.must(.merge("\(quotas)/q/status", #"{"status":{"hard":{"pods":"1"},"used":{"pods":"0"}}}"#))
        try await world.must(.post(pods, pod))
        #expect(try await world.ask(.post(pods, pod)).status == 403)
        #expect(passed(world) == 2)
    }
}
