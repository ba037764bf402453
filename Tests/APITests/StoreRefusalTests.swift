@testable import API
import APIErrors
@testable import Registry
import Store
import Testing

@Suite("What the store refuses")
struct StoreRefusalTests {
    private let maps = "/api/v1/namespaces/a/configmaps"

    @Test(
        "is answered at once with etcd's message: no client is to try again silently",
        arguments: [
            (StoreError.noLeader, "etcdserver: no leader"),
            (.outcomeUnknown, "etcdserver: request timed out"),
            (.noSpace, "etcdserver: mvcc: database space exceeded"),
            (.closed, "etcdserver: server stopped"),
        ])
    func messages(error: StoreError, message: String) {
        let answer = APIError(store: error)
        #expect(answer.code == 500 && answer.message == message)
        #expect((answer.details?.retryAfterSeconds ?? 0) == 0)
    }

    @Test("of a closed store are writes alone")
    func closed() async throws {
        let world = try await World()
        try await world.configMap("m")
        world.store.close()
        let refused = try await world.ask(.post(maps, #"{"metadata":{"name":"n"}}"#))
        #expect(refused.status == 500 && refused["message"] == "etcdserver: server stopped")
        #expect(try await world.ask(.get("\(maps)/m?resourceVersion=0")).status == 200)
    }

    @Test("are versions of an object that it does not have yet")
    func futureVersion() async throws {
        let world = try await World()
        try await world.configMap("m")
        #expect(try await world.ask(.get("\(maps)/m?resourceVersion=1")).status == 200)
        #expect(try await world.ask(.get("\(maps)/m?resourceVersion=999999")).status == 504)
        #expect(try await world.ask(.get("\(maps)/m?resourceVersion=x")).status == 400)
    }

    @Test("above its quota is what would make it larger")
    func quota() async throws {
        var options = StoreOptions()
        options.quotaBytes = { _ in 100_000 }
        let world = try await World(options: options)
        try await world.grant("devs", rule: #"{"apiGroups":[""],"resources":["configmaps"],"verbs":["*"]}"#)
        let large = String(repeating: "x", count: 30_000)
        try await world.must(
            .post(
                maps, #"{"metadata":{"name":"held","finalizers":["a.io/b"]},"data":{"v":"\#(large)"}}"#))
        for name in ["m1", "m2", "m3"] { try await world.configMap(name, v: large) }
        let refused = try await world.ask(.post(maps, #"{"metadata":{"name":"n"}}"#))
        #expect(refused.status == 500)
        #expect(refused["message"] == "etcdserver: mvcc: database space exceeded")
        #expect(try await world.ask(.merge("\(maps)/m1", #"{"data":{"w":"1"}}"#).by("alice")).status == 500)

        try await world.must(.get("\(maps)/m1"))
        try await world.must(.merge("\(maps)/m1", #"{"data":{"v":"y\#(large.dropFirst())"}}"#))
        try await world.must(
            .post(
                "/apis/coordination.k8s.io/v1/namespaces/a/leases", #"{"metadata":{"name":"l"}}"#))
        let marked = try await world.must(.delete("\(maps)/held"))
        #expect(marked["metadata.deletionTimestamp"] != nil)
        try await world.must(.merge("\(maps)/held", #"{"metadata":{"annotations":{"seen":"1"}}}"#))
        try await world.must(.merge("\(maps)/held", #"{"metadata":{"finalizers":null}}"#))
        #expect(try await world.ask(.get("\(maps)/held")).status == 404)
        // What was deleted is free at once.
        try await world.configMap("n")
    }
}
