@testable import API
import Authentication
import Authorization
import Registry
import Store
import StoreCore
import Testing
import Wire

@Suite("A pod that is removed at once")
struct PodRemovalTests {
    private let pod = "/api/v1/namespaces/a/pods/p"

    /// The stored versions of the pod after a revision.
    private func history(_ world: World, after start: Revision) throws -> [String] {
        try (start.number..<world.store.revision.number).map { number in
            guard let entry = try world.store.get(world.key("pods", "p", in: "a"), at: Revision(number + 1)) else {
                return "gone"
            }
            return try ObjectHeader(entry.value).isBeingDeleted ? "marked" : "there"
        }
    }

    @Test("is stored with its deletion timestamp first, also in an atomic batch", arguments: [false, true])
    func marked(isAtomic: Bool) async throws {
        let world = try await World()
        try await world.pod("p")
        let start = world.store.revision
        if isAtomic {
            let request = ObjectRequest(
                caller: UserInfo(name: "admin", groups: ["system:masters"]),
                target: RequestTarget(
                    verb: "delete", apiVersion: "v1", resource: "pods", namespace: "a", name: "p", subresource: nil,
                    query: QueryParameters([])),
                parameters: QueryParameters([]))
            _ = await world.server.respond(toAtomic: [request], isDryRun: false)
        } else {
            let response = try await world.must(.delete(pod))
            #expect(response["metadata.resourceVersion"] == "\(world.store.revision)")
        }
        #expect(try history(world, after: start) == ["marked", "gone"])
    }

    @Test("is removed by the next write if the server stopped halfway", arguments: ["DELETE", "PATCH"])
    func interrupted(method: String) async throws {
        let world = try await World()
        try await world.pod("p")
        let key = world.key("pods", "p", in: "a")
        let mark = world.store.revision.next
        try await world.must(.delete(pod))
        let start = try await world.store.put(key, try #require(try world.store.get(key, at: mark)).value)
        try await world.must(method == "DELETE" ? .delete(pod) : .merge("\(pod)/status", "{}"))
        #expect(try history(world, after: start) == ["gone"])
    }

    @Test("leaves its quota once, however many clients delete it", arguments: [0, 500])
    func quota(milliseconds: Int) async throws {
        let world = try await World()
        // A grace period of 0 is over as soon as the clock has passed the whole second.
        world.time.advance(by: .milliseconds(milliseconds))
        let quota = "/api/v1/namespaces/a/resourcequotas"
        let hard = #""hard":{"pods":"9","count/pods":"9"}"#
        try await world.must(.post(quota, #"{"metadata":{"name":"q"},"spec":{\#(hard)}}"#))
        try await world.must(
            .merge("\(quota)/q/status", #"{"status":{\#(hard),"used":{"pods":"5","count/pods":"5"}}}"#))
        try await world.pod("p")
        let statuses = try await withThrowingTaskGroup(of: Int.self) { group in
            for _ in 0..<8 { group.addTask { try await world.ask(.delete(pod)).status } }
            return try await group.reduce(into: Set<Int>()) { $0.insert($1) }
        }
        #expect(statuses.subtracting([404]) == [200])
        let used = try await world.must(.get("\(quota)/q"))
        #expect([used["status.used.pods"], used["status.used.count/pods"]] == ["5", "5"])
    }
}
