@testable import API
import Authentication
import Kubernetes
@testable import Registry
import Store
import Testing
import Wire

/// Reads watches like the transport, without waiting.
@Suite("A watch session")
struct WatchSessionTests {
    private func session(
        _ world: World, after version: String = "", _ change: (inout ListParameters) -> Void = { _ in }
    ) throws -> WatchSession {
        let type = CoreV1.ConfigMap.messageType
        var operation = Operation(
            caller: .system, verb: .watch, type: type, resource: try #require(type.resource),
            namespace: "a")
        operation.list.resourceVersion = version
        change(&operation.list)
        return try world.server.registry.watch(operation)
    }

    private func take(_ session: WatchSession) throws -> [WatchSession.Item] {
        try #require(session.drain())
    }

    @Test("says how far it is within a minute, whatever happens meanwhile, and after all events")
    func bookmarks() async throws {
        let world = try await World()
        let start = try #require(try await world.configMap("first")["metadata.resourceVersion"])
        let session = try session(world, after: start) { $0.allowsBookmarks = true }
        var (told, position) = ([Revision](), Revision.none)
        for number in 0..<60 {
            // Some that it sees, and some that it does not.
            try await world.configMap("m\(number)", in: number % 3 == 0 ? "a" : "b")
            session.tick(world.store.revision)
            for item in try take(session) {
                switch item {
                case .event(_, let event):
                    #expect(event.revision > position)
                    position = event.revision
                case .bookmark(let revision, endsInitialEvents: false):
                    #expect(revision >= position)
                    told.append(revision)
                    position = revision
                default: Issue.record("\(item)")
                }
            }
        }
        #expect(told.count == 1)
        #expect(told.first.map { $0 > Revision(Int64(start) ?? 0) } == true)
    }

    @Test("gets every change once and in order among many sessions, also while their number changes")
    func manySessions() async throws {
        let world = try await World()
        let start = try #require(try await world.configMap("first")["metadata.resourceVersion"])
        let first = try session(world, after: start)
        var others: [WatchSession] = []
        var versions: [String?] = []
        for number in 0..<120 {
            if number % 40 == 10 {
                others = try (0...FanOut.directSessionsMax).map { _ in try session(world, after: start) }
            }
            if number == 30 || number == 70 { for other in others { other.end() } }
            versions.append(try await world.configMap("m\(number)")["metadata.resourceVersion"])
        }
        for session in [first] + others {
            var seen: [String?] = []
            while seen.count < versions.count, let items = await session.next() {
                for case .event(_, let event) in items { seen.append("\(event.revision)") }
            }
            #expect(seen == versions)
        }
    }

    @Test("does not let a bookmark overtake an event that waits")
    func order() async throws {
        let world = try await World()
        let start = try #require(try await world.configMap("first")["metadata.resourceVersion"])
        let session = try session(world, after: start) { $0.allowsBookmarks = true }
        for _ in 0..<55 { session.tick(world.store.revision) }
        let last = try await world.configMap("late")["metadata.resourceVersion"]
        let items = try take(session)
        try #require(items.count == 2)
        guard case .event = items[0], case .bookmark(let revision, _) = items[1] else {
            Issue.record("\(items)")
            return
        }
        #expect("\(revision)" == last)
    }

    @Test("sends what was there page by page")
    func initialEvents() async throws {
        let world = try await World()
        try await world.storeConfigMaps(1_000)
        let session = try session(world) {
            ($0.sendsInitialEvents, $0.allowsBookmarks) = (true, true)
        }
        var (objects, pages, isDone) = (0, 0, false)
        while !isDone {
            let items = try take(session)
            try #require(!items.isEmpty)
            #expect(items.count <= 256)
            pages += 1
            for item in items {
                if case .initial = item { objects += 1 }
                if case .bookmark(_, endsInitialEvents: true) = item { isDone = true }
            }
        }
        #expect(objects == 1_000 && pages == 5)
        #expect(try take(session).isEmpty)
    }

    /// Nobody wakes a watcher for what has happened already.
    @Test("finds the one change of its history that it is to see")
    func history() async throws {
        let world = try await World()
        let start = try #require(try await world.configMap("first")["metadata.resourceVersion"])
        try await world.storeConfigMaps(2_000)
        try await world.configMap("seen", labels: #"{"x":"1"}"#)
        let session = try session(world, after: start) { $0.labelSelector = "x=1" }
        #expect(try take(session).count == 1)
        #expect(try take(session).isEmpty)
    }

    @Test("searches the log only if its kind has changed")
    func quietKind() async throws {
        let world = try await World()
        let before = "\(world.store.revision)"
        let start = try #require(try await world.configMap("first")["metadata.resourceVersion"])
        try await world.pod("p")
        let current = try session(world, after: start)
        let behind = try session(world, after: before)
        #expect(!current.isBeginning && behind.isBeginning)
        #expect(try take(current).isEmpty)
        #expect(try take(behind).count == 1)
        try await world.configMap("second")
        #expect(try take(current).count == 1)
    }

    @Test("finds changes from before the server's start")
    func restart() async throws {
        let world = try await World()
        let target = "/api/v1/configmaps?watch=true&timeoutSeconds=1&resourceVersion=\(world.store.revision)"
        try await world.configMap("first")
        try await world.pod("p")
        #expect(try await world.ask(.get(target), of: world.anotherServer())["object.metadata.name"] == "first")
    }

    @Test("lets others have their turn while it looks for what its watcher is to see")
    func turns() async throws {
        let world = try await World()
        try await world.storeConfigMaps(9_000)
        try await world.configMap("seen", labels: #"{"x":"1"}"#)
        // No index answers a comparison.
        let session = try session(world) { $0.labelSelector = "x>0" }
        let (wakes, waking) = AsyncStream.makeStream(of: Void.self)
        session.onWake { waking.yield() }
        var (wake, turns, items) = (wakes.makeAsyncIterator(), 1, try take(session))
        while items.isEmpty {
            _ = await wake.next()
            items = try take(session)
            turns += 1
        }
        #expect(turns == 3 && items.count == 1)
    }

    @Test("gets all changes of one revision together")
    func transactions() async throws {
        let world = try await World()
        let session = try session(world, after: "\(world.store.revision)")
        try await world.storeConfigMaps(100)
        var seen = 0
        while seen < 100 {
            let items = try take(session)
            try #require(!items.isEmpty)
            seen += items.count
        }
        #expect(seen == 100)
    }
}
