@testable import API
import APIErrors
import Authentication
@testable import Registry
import Authorization
import Store
import StoreCore
import Testing
import Wire

@Suite("The operations of an atomic batch")
struct AtomicBatchTests {
    private func request(
        _ verb: String, _ apiVersion: String, _ resource: String, _ name: String? = nil,
        _ subresource: String? = nil, _ body: String
    ) -> ObjectRequest {
        var request = ObjectRequest(
            caller: UserInfo(name: "admin", groups: ["system:masters"]),
            target: RequestTarget(
                verb: verb, apiVersion: apiVersion, resource: resource, namespace: "a", name: name,
                subresource: subresource, query: QueryParameters([])),
            parameters: QueryParameters([]))
        (request.mediaType, request.body) = ("application/json", Array(body.utf8))
        return request
    }

    private static let budget = #"""
        {"metadata":{"name":"all"},"spec":{"minAvailable":1,"selector":{"matchLabels":{"app":"web"}}}}
        """#
    private static let eviction = #"{"kind":"Eviction","apiVersion":"policy/v1","metadata":{"name":"p"}}"#

    @Test("are refused for what earlier ones have created")
    func lists() async throws {
        let world = try await World()
        try await world.pod("p", node: "n1")
        try await world.must(
            .merge("/api/v1/namespaces/a/pods/p", #"{"metadata":{"labels":{"app":"web"}}}"#))
        try await world.must(.merge("/api/v1/namespaces/a/pods/p/status", #"{"status":{"phase":"Running"}}"#))
        let requests = [
            request("create", "policy/v1", "poddisruptionbudgets", nil, nil, Self.budget),
            request("create", "v1", "pods", "p", "eviction", Self.eviction),
        ]
        guard case .refused(index: 1, let error, _) = await world.server.respond(toAtomic: requests, isDryRun: false)
        else { throw WorldError(what: "the pod was evicted against its budget") }
        #expect(error.code == 429)
        #expect(try await world.ask(.get("/apis/policy/v1/namespaces/a/poddisruptionbudgets/all")).status == 404)
    }

    @Test("write nothing for an eviction that is a dry run")
    func dryEviction() async throws {
        let world = try await World()
        try await world.pod("p")
        let revision = world.store.revision
        let eviction = #"{"metadata":{"name":"p"},"deleteOptions":{"dryRun":["All"]}}"#
        let requests = [request("create", "v1", "pods", "p", "eviction", eviction)]
        guard case .executed = await world.server.respond(toAtomic: requests, isDryRun: false)
        else { throw WorldError(what: "refused") }
        #expect(world.store.revision == revision)
    }

    @Test("do not see an eviction that is a dry run, also in a dry run of the batch", arguments: [false, true])
    func dryEvictionIsUnseen(isDryRun: Bool) async throws {
        let world = try await World()
        try await world.pod("p")
        let eviction = #"{"metadata":{"name":"p"},"deleteOptions":{"dryRun":["All"]}}"#
        let requests = [eviction, Self.eviction].map { request("create", "v1", "pods", "p", "eviction", $0) }
        guard case .executed(let responses) = await world.server.respond(toAtomic: requests, isDryRun: isDryRun)
        else { throw WorldError(what: "refused") }
        #expect(responses.map(\.result.httpStatus) == [201, 201])
    }

    @Test("are too many for the store in a dry run too", arguments: [false, true])
    func tooManyChanges(isDryRun: Bool) async throws {
        let world = try await World()
        let requests = (0...StoreLimits.transactionOperationsMax / 2).map {
            request("create", "v1", "configmaps", nil, nil, #"{"metadata":{"name":"c\#($0)"}}"#)
        }
        guard
            case .refused(index: nil, let error, _) = await world.server.respond(toAtomic: requests, isDryRun: isDryRun)
        else { throw WorldError(what: "executed") }
        #expect(error.code == 413)
    }

    @Test("find what earlier ones have written, and each other's only when the batch is stored")
    func reads() async throws {
        let world = try await World()
        let requests = [
            request("create", "v1", "configmaps", nil, nil, #"{"metadata":{"name":"c"},"data":{"v":"1"}}"#),
            request("update", "v1", "configmaps", "c", nil, #"{"metadata":{"name":"c"},"data":{"v":"2"}}"#),
            request("create", "v1", "configmaps", nil, nil, #"{"metadata":{"name":"d"}}"#),
            request("delete", "v1", "configmaps", "d", nil, ""),
        ]
        for isDryRun in [true, false] {
            guard case .executed(let responses) = await world.server.respond(toAtomic: requests, isDryRun: isDryRun)
            else { throw WorldError(what: "refused") }
            #expect(responses.map(\.result.httpStatus) == [201, 200, 201, 200])
            let list = try await world.must(.get("/api/v1/namespaces/a/configmaps"))
            #expect(list.each("data.v") == (isDryRun ? [] : ["2"]))
        }
    }

    @Test("list objects as they are after the writes so far, in pages of any length", arguments: 1...5)
    func pages(limit: Int) async throws {
        let world = try await World()
        for name in ["b", "d", "f"] { try await world.configMap(name) }
        let store = ObjectStorage.store(world.store)
        let storage = ObjectStorage.batch(AtomicBatch(over: store, KeyLayout(cluster: "default")))
        func key(_ name: String) -> [UInt8] { world.key("configmaps", name, in: "a") }
        func revision(_ name: String) throws -> Revision { try #require(try store.get(key(name))).revision }
        for name in ["a", "c", "g"] { _ = try await storage.put(key(name), [1], expecting: .none) }
        _ = try await storage.put(key("d"), [1], expecting: revision("d"))
        _ = try await storage.delete(key("f"), expecting: revision("f"))
        _ = try await storage.delete(key("g"), expecting: #require(try storage.get(key("g"))).revision)
        let all = KeyRange.prefix(key(""))
        var (names, rest) = ([String](), KeyRange?.some(all))
        while let range = rest {
            var (last, count) = ([UInt8](), 0)
            let hasMore = try storage.page(of: range, limit: limit) { key, _, _ in
                (last, count) = (key.array, count + 1)
                return true
            }
            #expect(count == limit || !hasMore)
            names.append(String(decoding: last.suffix(1), as: UTF8.self))
            rest = hasMore ? KeyRange(from: last + [0], to: all.end) : nil
        }
        #expect(names == [1: ["a", "b", "c", "d"], 2: ["b", "d"], 3: ["c", "d"]][limit] ?? ["d"])
        #expect(try storage.count(all, at: storage.revision) == 4)
        #expect(try store.count(all, at: store.revision) == 3)
    }
}
