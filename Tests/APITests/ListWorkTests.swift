@testable import API
import Authentication
import Kubernetes
@testable import Registry
import Store
import StoreCore
import Testing

@Suite("The work of a list")
struct ListWorkTests {
    let maps = "/api/v1/namespaces/a/configmaps"

    /// How many keys were looked at for each object.
    private func keysPerObject(_ world: World, _ objects: Int, _ work: () async throws -> Void)
        async throws -> Double
    {
        let before = world.store.keysExamined
        try await work()
        return Double(world.store.keysExamined - before) / Double(objects)
    }

    @Test("grows with its length, whatever is asked for", arguments: [1_000, 6_000])
    func list(count: Int) async throws {
        let world = try await World()
        try await world.storeConfigMaps(count)
        for query in ["", "?labelSelector=x%3D1", "?fieldSelector=metadata.name!%3Dm10000"] {
            let work = try await keysPerObject(world, count) {
                let found = try await world.must(.get(maps + query)).count("items")
                #expect(found == (query.contains("label") ? 0 : query.isEmpty ? count : count - 1))
            }
            #expect(work < 1.1, "\(query)")
        }
        // A page is looked for, and then read.
        for query in ["limit=500", "limit=500&labelSelector=x%3D1"] {
            let work = try await keysPerObject(world, count) {
                var token: String? = ""
                while let now = token {
                    let page = try await world.must(.get("\(maps)?\(query)&continue=\(now)"))
                    token = page["metadata.continue"]
                }
            }
            #expect(work < 2.3, "\(query)")
        }
        let work = try await keysPerObject(world, count) {
            let answer = try await world.must(.get("\(maps)?watch=1&timeoutSeconds=1"))
            #expect(answer.text.split(separator: "\n").count == count)
        }
        #expect(work < 1.1)
    }

    @Test("with a limit is one pass if it selects few objects, and has the pages of a list without one")
    func selective() async throws {
        let world = try await World()
        for index in 0..<120 { try await world.pod("p\(100 + index)", grace: index) }
        for index in stride(from: 0, to: 120, by: 20) {
            try await world.must(
                .merge("/api/v1/namespaces/a/pods/p\(100 + index)/status", #"{"status":{"phase":"Failed"}}"#))
        }
        for selector in ["status.phase%3DFailed", "status.phase!%3DFailed", "status.phase%3DUnknown"] {
            let pods = "/api/v1/namespaces/a/pods?fieldSelector=\(selector)"
            let all = try await world.must(.get(pods)).each("metadata.name")
            for limit in [1, 4, 6, 500] {
                var (names, token): ([String], String?) = ([], "")
                let work = try await keysPerObject(world, 120) {
                    while let now = token {
                        let page = try await world.must(.get("\(pods)&limit=\(limit)&continue=\(now)"))
                        names += page.each("metadata.name")
                        token = page["metadata.continue"]
                    }
                }
                #expect(names == all, "\(selector), \(limit)")
                if limit == 500, all.count < 10 { #expect(work < 1.2) }
            }
        }
    }

    @Test("begins with the keys and revisions of the index, which are those in the log at each revision")
    func heads() async throws {
        let world = try await World()
        for index in 0..<6 { try await world.configMap("m\(index)") }
        var revisions = [world.store.revision]
        for call in [Call.merge("\(maps)/m1", #"{"data":{"v":"2"}}"#), .delete("\(maps)/m2"), .delete("\(maps)/m1")] {
            try await world.must(call)
            revisions.append(world.store.revision)
        }
        let range = KeyRange.prefix(world.key("configmaps", "m", in: "a"))
        var counts: [Int] = []
        for revision in revisions {
            var (previewed, read): ([String], [String]) = ([], [])
            _ = try world.store.withPage(of: range, at: revision, limit: nil) { key, modified, _ in
                previewed.append("\([UInt8](key)) \(modified)")
                return nil
            } _: { key, _, version in
                read.append("\([UInt8](key)) \(version.modRevision)")
                return true
            }
            #expect(previewed == read)
            counts.append(read.count)
        }
        #expect(counts == [6, 6, 5, 4])
    }

    @Test("is done in pages of some size, however large the objects are")
    func pages() async throws {
        let world = try await World()
        let value = String(repeating: "x", count: ListResult.pageBytes / 4)
        for index in 0..<10 { try await world.configMap("m\(index)", v: value) }
        let maps = CoreV1.ConfigMap.messageType
        var pages = try world.server.registry.list(
            Operation(caller: .system, verb: .list, of: maps, namespace: "a")
        ).pages
        var counts: [Int] = []
        while let objects = try pages.nextObjects() { counts.append(objects.count) }
        #expect(counts == [4, 4, 2])
    }

    @Test("tells how many are left of those that a limit cuts off")
    func remaining() async throws {
        let world = try await World()
        try await world.storeConfigMaps(1_000)
        let page = try await world.must(.get("\(maps)?limit=300"))
        #expect(page["metadata.remainingItemCount"] == "700")
    }
}
