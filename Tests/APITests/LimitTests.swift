import APIErrors
@testable import API
import Authentication
@testable import Registry
import Authorization
import Testing
import Threads

@Suite("Requests in flight")
struct LimitTests {
    private let limits = RequestLimits(reading: 2, changing: 1)
    private let alice = UserInfo(name: "alice")
    private let admin = UserInfo(name: "admin", groups: ["system:masters"])

    private func target(_ method: String, _ query: Substring = "") -> RequestTarget {
        RequestTarget(method: method, path: "/api/v1/pods", query: QueryParameters(query))
    }

    @Test("are counted, those that change something apart, until they are answered")
    func counts() {
        var reading = [1, 2].map { _ in limits.slot(for: target("GET"), of: alice) }
        #expect(!reading.contains { $0 == nil })
        #expect(limits.slot(for: target("GET"), of: alice) == nil)
        let changing = limits.slot(for: target("POST"), of: alice)
        #expect(changing != nil)
        #expect(limits.slot(for: target("DELETE"), of: alice) == nil)
        reading.removeLast()
        #expect(limits.slot(for: target("GET"), of: alice) != nil)
        withExtendedLifetime(changing) {}
    }

    @Test("do not include watches, and let administrators in always")
    func exceptions() {
        let full = [1, 2].map { _ in limits.slot(for: target("GET"), of: alice) }
        #expect(limits.slot(for: target("GET", "watch=true"), of: alice) != nil)
        #expect(limits.slot(for: target("GET"), of: admin) != nil)
        #expect(full.count == 2)
        let any = RequestLimits()
        let many = (0..<1000).map { _ in any.slot(for: target("POST"), of: alice) }
        #expect(!many.contains { $0 == nil })
    }

    @Test("a streamed answer counts until its end, or until nobody will write it")
    func streams() async throws {
        let one = RequestLimits(reading: 1)
        var response: APIResponse? = APIResponse(
            status: 200, contentType: "", body: .stream { _ in })
        if let slot = one.slot(for: target("GET"), of: alice) { response?.hold(slot) }
        #expect(one.slot(for: target("GET"), of: alice) == nil)
        response = nil
        #expect(one.slot(for: target("GET"), of: alice) != nil)
    }

    @Test("those that wait for a webhook do not count")
    func pauses() {
        let one = limits.slot(for: target("POST"), of: alice)
        one?.pause()
        one?.pause()
        let other = limits.slot(for: target("POST"), of: alice)
        #expect(other != nil)
        one?.resume()
        one?.resume()
        #expect(limits.slot(for: target("POST"), of: alice) == nil)
        withExtendedLifetime((one, other)) {}
    }

    @Test("one too many is told to come back, and counted")
    func refusal() async throws {
        #expect(
            APIResponse.refusal(.tooManyRequests(retryAfterSeconds: 7)).headers.contains { $0 == ("retry-after", "7") })
        let world = try await World(limits: limits)
        let full = [1, 2].map { _ in limits.slot(for: target("GET"), of: alice) }
        #expect(try await world.ask(Call.get("/api/v1/pods").by("alice")).status == 429)
        let metrics = try await world.must(.get("/metrics")).text.split(separator: "\n")
        let counts = metrics.filter { $0.hasPrefix("apiserver_request_terminations_total{code=\"429\",") }
        #expect(counts.count == 1 && counts.allSatisfy { $0.contains("resource=\"pods\"") && $0.hasSuffix(" 1") })
        withExtendedLifetime(full) {}
    }

    @Test("whose time is over are counted")
    func timeout() async throws {
        let world = try await World()
        let target = RequestTarget(method: "GET", path: "/api/v1/namespaces/a/pods", query: QueryParameters(""))
        world.server.recordTimeout(of: target, method: "GET")
        let text = try await world.must(.get("/metrics")).text
        #expect(
            text.contains(
                #"apiserver_request_terminations_total{code="504",component="apiserver",group="",resource="pods","#))
    }
}
