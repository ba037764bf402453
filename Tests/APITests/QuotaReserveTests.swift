import Store
import Testing

@Suite("A store that is far above its quota")
struct QuotaReserveTests {
    let maps = "/api/v1/namespaces/a/configmaps"
    let cordon = Call.merge("/api/v1/nodes/n1", #"{"spec":{"unschedulable":true}}"#)
    let quota = Call.post("/api/v1/namespaces/a/resourcequotas", #"{"metadata":{"name":"stop"}}"#)
    let large = String(repeating: "x", count: 600_000)

    private func fullWorld(groupOfDevs group: String = "*") async throws -> World {
        var options = StoreOptions()
        options.quotaBytes = { _ in 100_000 }
        let world = try await World(options: options)
        try await world.grant("devs", rule: #"{"apiGroups":["\#(group)"],"resources":["*"],"verbs":["*"]}"#)
        try await world.must(.post("/api/v1/nodes", #"{"metadata":{"name":"n1"}}"#))
        for name in ["m1", "m2", "m3"] { try await world.configMap(name) }
        try await world.configMap("large", v: large)
        return world
    }

    private func growth(of name: String) -> Call { .merge("\(maps)/\(name)", #"{"data":{"v":"\#(large)"}}"#) }

    @Test("is ready, and reports its state on request")
    func ready() async throws {
        let world = try await fullWorld()
        try await world.must(.get("/readyz"))
        #expect(try await world.ask(.get("/readyz/storage-space")).status == 500)
    }

    @Test("accepts a cordon and a ResourceQuota only from cluster administrators", arguments: ["*", ""])
    func administrators(group: String) async throws {
        let world = try await fullWorld(groupOfDevs: group)
        #expect(try await world.ask(cordon.by("alice")).status == (group == "*" ? 200 : 500))
        #expect(try await world.ask(quota.by("alice")).status == (group == "*" ? 201 : 500))
        #expect(try await world.ask(.post(maps, #"{"metadata":{"name":"more"}}"#).by("alice")).status == 500)
    }

    @Test("limits an administrator for each resource, until there has been space again")
    func accounts() async throws {
        let world = try await fullWorld()
        try await world.must(growth(of: "m1"))
        #expect(try await world.ask(growth(of: "m2")).status == 500)
        try await world.must(cordon)
        try await world.must(growth(of: "m2").by("alice"))
        for name in ["m1", "m2", "large"] { try await world.must(.delete("\(maps)/\(name)")) }
        try await world.configMap("large", v: large)
        try await world.must(growth(of: "m3"))
    }
}
