import Authentication
import FlowControl
import Registry
import Store
import Testing
import Waiting

@testable import API

@Suite("Priority and fairness")
struct FlowControlTests {
    private static let path = "/apis/flowcontrol.apiserver.k8s.io/v1"

    /// A server in which developers share one queue and one seat.
    private func world() async throws -> World {
        let world = try await World(limits: RequestLimits(dividing: 1))
        try await world.grant("devs", rule: #"{"verbs":["*"],"apiGroups":["*"],"resources":["*"]}"#)
        try await world.must(
            .post(
                "\(Self.path)/prioritylevelconfigurations",
                #"""
                {"metadata":{"name":"devs"},"spec":{"type":"Limited","limited":{"nominalConcurrencyShares":1000,
                "limitResponse":{"type":"Queue","queuing":{"queues":1,"handSize":1,"queueLengthLimit":1}}}}}
                """#))
        try await world.must(
            .post(
                "\(Self.path)/flowschemas",
                #"""
                {"metadata":{"name":"devs"},"spec":{"priorityLevelConfiguration":{"name":"devs"},
                "distinguisherMethod":{"type":"ByUser"},"rules":[{"subjects":[{"kind":"Group","group":{"name":"devs"}}],
                "resourceRules":[{"verbs":["*"],"apiGroups":["*"],"resources":["*"],"namespaces":["*"],
                "clusterScope":true}]}]}}
                """#))
        return world
    }

    private func level(_ world: World) throws -> LevelPage {
        try #require(world.server.limits.flow?.pages.first { $0.name == "devs" })
    }

    /// Takes the only seat, as another request of a developer does.
    private func busy(_ world: World) async throws -> Admission {
        let request = RequestDigest(
            user: "bob", groups: ["devs"], verb: "get", isResource: true, version: "v1", resource: "pods")
        return try #require(await world.server.limits.flow?.admit(request, waitNanosecondsMax: 0))
    }

    @Test("makes requests wait for others of their level, refuses too many, and lets administrators through")
    func requests() async throws {
        let world = try await world()
        var busy: Admission? = try await busy(world)
        #expect(busy != nil)
        // Its time in the queue is a quarter of the request's.
        #expect(try await world.ask(.get("/api/v1/pods?timeout=1ms").by("alice")).status == 429)
        let waiting = Task { try await world.ask(.get("/api/v1/pods").by("alice")).status }
        try await wait(while: { try level(world).waitingCount == 0 })
        let refused = await world.respond(.get("/api/v1/pods").by("alice"))
        #expect(refused.status == 429 && refused.headers.contains { $0 == ("retry-after", "1") })
        try await world.must(.get("/api/v1/pods"))
        let page = try await world.must(.get("/debug/api_priority_and_fairness/dump_requests?includeRequestDetails=1"))
        #expect(
            page.text.hasPrefix("PriorityLevelName, FlowSchemaName, QueueIndex, RequestIndexInQueue, FlowDistingsher,"))
        let row = try #require(page.text.split(separator: "\n").first { $0.contains("alice") })
        #expect(
            row.split(separator: ",").map { $0.drop { $0 == " " } }.prefix(5) == ["devs", "devs", "0", "0", "alice"])
        busy = nil
        #expect(try await waiting.value == 200)
        let metrics = try await world.must(.get("/metrics")).text
        #expect(
            metrics.contains(
                "\napiserver_flowcontrol_rejected_requests_total{flow_schema=\"devs\",priority_level=\"devs\","
                    + "reason=\"queue-full\"} 1\n"))
    }

    @Test("names flow schema and priority level in responses, by their UIDs")
    func headers() async throws {
        let world = try await world()
        func uid(_ resource: String) async throws -> String? {
            try await world.must(.get("\(Self.path)/\(resource)/devs"))["metadata.uid"]
        }
        for (target, status) in [("/api/v1/pods", 200), ("/api/v1/namespaces/a/pods/none", 404)] {
            let response = await world.respond(.get(target).by("alice"))
            #expect(response.status == status)
            let headers = Dictionary(uniqueKeysWithValues: response.headers.map { ($0.name, $0.value) })
            #expect(headers["x-kubernetes-pf-flowschema-uid"] == (try await uid("flowschemas")))
            #expect(headers["x-kubernetes-pf-prioritylevel-uid"] == (try await uid("prioritylevelconfigurations")))
        }
    }

    @Test("gives a watch a seat only until it has begun")
    func watches() async throws {
        let world = try await world()
        try await world.configMap("one")
        let response = await world.respond(.get("/api/v1/configmaps?watch=true").by("alice"))
        guard case .watch(let feed) = response.body else {
            Issue.record("no watch")
            return
        }
        #expect(try level(world).executingCount == 1)
        while case .bytes = feed.next() {}
        #expect(try level(world).executingCount == 0)
        let later = await world.respond(
            .get("/api/v1/configmaps?watch=true&resourceVersion=\(world.store.revision)").by("alice"))
        #expect(try level(world).executingCount == 0)
        withExtendedLifetime((response, later)) {}
    }

    @Test("counts lists by the size of their objects")
    func lists() async throws {
        let world = try await world()
        for index in 0..<3 { try await world.configMap("large-\(index)", v: String(repeating: "x", count: 100_000)) }
        let flow = try #require(world.server.limits.flow)
        world.server.countObjects(for: flow)
        let admin = await world.respond(.get("/api/v1/configmaps"))
        let page = try #require(flow.pages.first { $0.name == "exempt" })
        #expect(page.requests.map(\.work.initialSeats) == [4])
        withExtendedLifetime(admin) {}
    }

    @Test("makes components of the process wait, and never refuses them")
    func components() async throws {
        let world = try await world()
        var busy: Admission? = try await busy(world)
        #expect(busy != nil)
        let component = UserInfo(name: "component", groups: ["devs"])
        let waiting = (0..<5).map { _ in
            Task { try await world.server.read("/api/v1/namespaces/a", as: component) }
        }
        try await wait(while: { try level(world).waitingCount < 5 })
        busy = nil
        for task in waiting { _ = try await task.value }
        #expect(try level(world).isIdle)
    }
}
