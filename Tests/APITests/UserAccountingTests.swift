@testable import API
@testable import Registry
import Testing
import Waiting

@Suite("A resource that users share")
struct UserPoolTests {
    private let pool = UserPool(UserLedger.Limits(userMax: 10, tenantMax: 20, scarceFrom: 30, guaranteed: 2))

    private func user(_ name: String) -> UserAccount { UserAccount(user: name, isExempt: false) }

    private func takeAll(_ name: String) -> [UserPool.Share] {
        (0..<100).compactMap { _ in pool.take(1, for: user(name)) }
    }

    @Test("has something left for every user, and no limit for exempt ones")
    func limits() {
        var held = ["a", "b", "c", "d", "e"].map(takeAll)
        #expect(held.map(\.count) == [10, 10, 10, 2, 2])
        #expect(pool.take(1, for: UserAccount(user: "a", isExempt: true)) != nil)
        held = []
        #expect(pool.total == 0)
    }

    @Test("does not grow with the service accounts of a namespace")
    func serviceAccounts() {
        let held = ["one:a", "one:b", "one:c", "two:a"].map { takeAll("system:serviceaccount:" + $0) }
        #expect(held.map(\.count) == [10, 10, 0, 10])
    }

    @Test("goes to one waiter for each release, and not to cancelled ones")
    func waiting() async throws {
        var held = takeAll("a")
        var waiters: [Task<UserPool.Share?, Never>] = []
        for count in 1...3 {
            waiters.append(Task { await pool.wait(toTake: 1, for: user("a")) })
            try await wait { pool.waiterCount < count }
        }
        waiters[0].cancel()
        #expect(await waiters[0].value == nil)
        held.removeLast()
        #expect(await waiters[1].value != nil)
        #expect(pool.waiterCount == 1 && pool.total == 10)
        held.removeLast()
        #expect(await waiters[2].value != nil)
    }

    @Test("has a limited number of waiters")
    func tooManyWaiters() async throws {
        let held = takeAll("a")
        let waiters = (0..<UserPool.waitersMax).map { _ in Task { await pool.wait(toTake: 1, for: user("a")) } }
        try await wait { pool.waiterCount < UserPool.waitersMax }
        #expect(await pool.wait(toTake: 1, for: user("a")) == nil)
        #expect(await pool.wait(toTake: 1, for: user("b")) != nil)
        for waiter in waiters { waiter.cancel() }
        withExtendedLifetime(held) {}
    }
}

@Suite("The memory of responses")
struct ResponseMemoryTests {
    private let maps = "/api/v1/namespaces/a/configmaps"
    private let alice = UserAccount(user: "alice", isExempt: false)
    private let large = String(repeating: "x", count: 140_000)

    @Test("counts a response until it is released", arguments: ["", "/m0", "?watch=1", "?watch=1&resourceVersion=1"])
    func counted(suffix: String) async throws {
        let world = try await World()
        for index in 0..<3 { try await world.configMap("m\(index)", v: large) }
        var response: APIResponse? = await world.server.respond(to: Call.get(maps + suffix).request)
        #expect(response?.status == 200 && world.server.responseMemory.total > large.count)
        response = nil
        try await wait { world.server.responseMemory.total > 0 }
    }

    @Test("does not count a watch that has caught up")
    func liveWatch() async throws {
        let world = try await World()
        try await world.configMap("small", v: "x")
        try await world.configMap("tall", v: large)
        let response = await world.server.respond(to: Call.get(maps + "?watch=1").request)
        guard case .watch(let feed) = response.body else { throw WorldError(what: "no watch") }
        var lineCount = 0
        while case .bytes(let bytes) = feed.next() { lineCount += bytes.count { $0 == 10 } }
        #expect(lineCount == 2 && world.server.responseMemory.total == 0)
    }

    @Test("delays a user's lists at the limit, and all its requests at twice the limit")
    func limit() async throws {
        let world = try await World()
        func statuses() async throws -> [Int] {
            [
                try await world.ask(Call.get(maps + "?timeout=4ms").by("alice")).status,
                try await world.ask(Call.get(maps + "/m?timeout=4ms").by("alice")).status,
            ]
        }
        var held: [UserPool.Share] = []
        for expected in [[403, 403], [429, 403], [429, 429]] {
            #expect(try await statuses() == expected)
            held.append(world.server.responseMemory.charge(32 << 20, to: alice))
        }
    }
}
