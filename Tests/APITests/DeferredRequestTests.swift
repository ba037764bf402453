import API
import APIErrors
import Audit
import Authentication
import Authorization
import Registry
import Store
import StoreCore
import Testing
import Wire

@Suite("A deferred request")
struct DeferredRequestTests {
    private static let maps = "/api/v1/namespaces/a/configmaps"
    private let events = RecordedEvents()

    private func world() async throws -> World {
        let text = "{apiVersion: audit.k8s.io/v1, kind: Policy, rules: [{level: RequestResponse, users: [bulk]}]}"
        return try await World(audit: AuditLog(policy: AuditPolicy(Value(yaml: Array(text.utf8))), backends: [events]))
    }

    private func request(_ verb: String, _ name: String, body: String? = nil) -> ObjectRequest {
        var request = ObjectRequest(
            caller: UserInfo(name: "bulk", groups: ["system:masters"]),
            target: RequestTarget(
                verb: verb, group: "", version: "v1", resource: "configmaps", namespace: "a",
                name: verb == "create" ? nil : name, subresource: nil),
            parameters: QueryParameters([]))
        request.mediaType = verb == "patch" ? "application/merge-patch+json" : "application/json"
        request.body = Array((body ?? (verb == "create" ? #"{"metadata":{"name":"\#(name)"}}"# : "")).utf8)
        return request
    }

    private func begin(_ request: ObjectRequest, in world: World) async throws -> DeferredRequest {
        guard case .deferred(let deferred) = await world.server.begin(request) else {
            throw WorldError(what: "not deferred")
        }
        return deferred
    }

    private func finish(_ request: DeferredRequest, in world: World) async -> Int {
        let written: [DeferredWrite.Result] = await withCheckedContinuation { continuation in
            world.server.store([request]) { continuation.resume(returning: $0) }
        }
        return await world.server.finish(request, after: written[0]).result.httpStatus
    }

    private var codes: [String?] { events.complete.map { $0["responseStatus.code"] } }

    @Test("has no effect and no last audit event before its write, and the write's revision afterwards")
    func written() async throws {
        let world = try await world()
        let deferred = try await begin(request("create", "x"), in: world)
        #expect(try await world.ask(.get("\(Self.maps)/x")).status == 404)
        #expect(events.all.map { $0["stage"] } == ["RequestReceived"])
        #expect(await finish(deferred, in: world) == 201)
        #expect(events.all.count == 2 && codes == ["201"])
        #expect(events.complete.first?["responseObject.metadata.resourceVersion"] == "\(world.store.revision)")
    }

    @Test("deletes only with its write")
    func deleted() async throws {
        let world = try await world()
        try await world.must(.post(Self.maps, #"{"metadata":{"name":"x"}}"#))
        let deferred = try await begin(request("delete", "x"), in: world)
        #expect(try await world.ask(.get("\(Self.maps)/x")).status == 200)
        #expect(await finish(deferred, in: world) == 200)
        #expect(try await world.ask(.get("\(Self.maps)/x")).status == 404)
        #expect(codes == ["200"])
    }

    @Test("has one last audit event, with the rejection, if the store refuses its write")
    func rejectedAgain() async throws {
        let world = try await world()
        let deferred = try await begin(request("create", "x"), in: world)
        try await world.must(.post(Self.maps, #"{"metadata":{"name":"x"}}"#))
        #expect(await finish(deferred, in: world) == 409)
        #expect(events.all.count == 2 && codes == ["409"])
        #expect(events.complete.first?["responseObject.reason"] == "AlreadyExists")
    }

    @Test("is executed again on the newer object if the store refuses its write")
    func executedAgain() async throws {
        let world = try await world()
        try await world.must(.post(Self.maps, #"{"metadata":{"name":"x"}}"#))
        let deferred = try await begin(request("patch", "x", body: #"{"data":{"a":"1"}}"#), in: world)
        try await world.must(.merge("\(Self.maps)/x", #"{"data":{"b":"2"}}"#))
        #expect(await finish(deferred, in: world) == 200)
        #expect(events.all.count == 2 && codes == ["200"])
        #expect(events.complete.first?["responseObject.data"] == #"{"a":"1","b":"2"}"#)
    }

    @Test("reports the failure of the store instead of its provisional object")
    func failed() async throws {
        let world = try await world()
        let deferred = try await begin(request("create", "x"), in: world)
        let response = await world.server.finish(deferred, after: .failed(.internalError("no disk")))
        #expect(response.result.httpStatus == 500 && codes == ["500"])
        #expect(events.complete.first?["responseObject.kind"] == "Status")
    }

    @Test("is answered at once if it has nothing to write", arguments: ["create", "delete"])
    func notDeferred(verb: String) async throws {
        let world = try await world()
        guard case .responded(let response) = await world.server.begin(request(verb, "X")) else {
            throw WorldError(what: "deferred")
        }
        #expect(response.result.httpStatus == (verb == "create" ? 422 : 404))
        #expect(codes == ["\(response.result.httpStatus)"])
    }
}
