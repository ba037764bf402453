@testable import API
import APIErrors
@testable import Registry
import Synchronization
import Testing
import Threads

@Suite("Requests that may take long")
struct LongRequestTests {
    private let maps = "/api/v1/namespaces/a/configmaps"

    /// Threads that count the tasks that begin or continue on them.
    private final class CountingThreads: ThreadPool {
        func pause() {}
        func resume() {}

        private let jobs = Atomic(0)

        var count: Int { jobs.load(ordering: .relaxed) }

        func submit(_ job: @escaping @Sendable () -> Void) {
            jobs.add(1, ordering: .relaxed)
            Task.detached { job() }
        }
    }

    /// How many calls a request makes to the threads for long ones.
    private func jobs(_ call: Call, in world: World, _ threads: CountingThreads) async throws -> Int {
        let before = threads.count
        try await world.must(call)
        return threads.count - before
    }

    @Test("leave the threads of connections, and short ones stay there")
    func threads() async throws {
        let threads = CountingThreads()
        let world = try await World(longRequests: threads)
        let long = String(repeating: "x", count: LongRequests.bytesMin)
        let short = #"{"metadata":{"name":"short"}}"#
        let calls: [(Call, isLong: Bool)] = [
            (.post(maps, short), false), (.get("\(maps)/short"), false), (.merge("\(maps)/short", short), false),
            (.post(maps, #"{"metadata":{"name":"long"},"data":{"v":"\#(long)"}}"#), true),
            // The encoding of the response takes long, and a change has to read and check the whole object.
            (.get("\(maps)/long"), true), (.merge("\(maps)/long", short.replacing("short", with: "long")), true),
            (.get(maps), true), (.get("/openapi/v3"), true), (.get("/readyz"), false),
            (.delete("\(maps)/short"), false), (.delete(maps), true),
        ]
        for (call, isLong) in calls {
            let count = try await jobs(call, in: world, threads)
            #expect((count > 0) == isLong, "\(call.method) \(call.target): \(count)")
        }
    }

    @Test("include only the writes that a webhook or a policy may apply to")
    func expressions() async throws {
        let threads = CountingThreads()
        let world = try await World(longRequests: threads)
        let body = #"{"metadata":{"name":"m"}}"#
        try await world.webhook(
            "validating", "w", operations: #"["CREATE"]"#,
            #","failurePolicy":"Ignore","namespaceSelector":{"matchLabels":{"kubernetes.io/metadata.name":"a"}}"#)
        let calls: [(Call, isLong: Bool)] = [
            (.post(maps, body), true), (.post("/api/v1/namespaces/b/configmaps", body), false),
            (.post("/api/v1/namespaces/a/secrets", body), false), (.delete("\(maps)/m"), false),
        ]
        for (call, isLong) in calls {
            let count = try await jobs(call, in: world, threads)
            #expect((count > 0) == isLong, "\(call.method) \(call.target): \(count)")
        }
        try await world.policy("validating", "p", #""validations":[{"expression":"true"}]"#, operations: #"["DELETE"]"#)
        #expect(try await jobs(.delete("/api/v1/namespaces/b/configmaps/m"), in: world, threads) > 0)
    }
}
