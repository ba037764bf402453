import Testing

@Suite("The budget of a request")
struct RequestBudgetTests {
    private let pods = "/api/v1/namespaces/a/pods"

    @Test("rejects a write with the name of the limit")
    func namesLimit() async throws {
        let world = try await World()
        try await world.configMap("m")
        let copies = (0..<17).map {
            #"{"op":"copy","from":"/x","path":"/x\#(String(repeating: "/a", count: 1 << $0))"}"#
        }
        let patch = #"[{"op":"add","path":"/x","value":{}},\#(copies.joined(separator: ","))]"#
        let answer = try await world.ask(
            Call.merge("/api/v1/namespaces/a/configmaps/m", patch).with("content-type", "application/json-patch+json"))
        #expect(answer.status == 413)
        #expect(
            answer["message"] == "the request exceeds the limit of 100 levels of nesting: nest its values less deeply")
    }

    @Test("ends with a cancellation, which stores nothing and leaves no rule switched off")
    func cancellation() async throws {
        let world = try await World()
        let invalid = Call.post(pods, #"{"metadata":{"name":"p"},"spec":{"containers":[{"name":"c"}]}}"#)
        let request = Task {
            while !Task.isCancelled { await Task.yield() }
            return try await world.ask(invalid).status
        }
        request.cancel()
        #expect(try await request.value == 504)
        #expect(try await world.ask(.get("\(pods)/p")).status == 404)
        #expect(try await world.ask(invalid).status == 422)
    }
}
