@testable import API
import Registry
import Store
import StoreCore
import Testing
import Wire

@Suite("The JSON that a response shares with watches")
struct SharedJSONTests {
    private let pods = "/api/v1/namespaces/a/pods"

    private func watch(_ target: String, _ world: World) async throws -> WatchFeed {
        var feed: WatchFeed?
        if case .watch(let found) = await world.respond(.get(target)).body { feed = found }
        return try #require(feed)
    }

    private func lines(_ feed: WatchFeed) -> [Substring] {
        var all: [UInt8] = []
        while case .bytes(let bytes) = feed.next() { all += bytes }
        return String(decoding: all, as: UTF8.self).split(separator: "\n")
    }

    @Test("gives the same events as the log", arguments: ["", "x%3D1"], [0, 3_000, 70_000])
    func events(selector: String, padding: Int) async throws {
        let world = try await World(recipeUse: .always)
        let target = "\(pods)?watch=true&labelSelector=\(selector)&resourceVersion=\(world.store.revision)"
        let live = try await watch(target, world)
        for number in 1...5 {
            let pod = "\(pods)/p\(number)"
            try await world.pod("p\(number)")
            for label in ["1", "2", "1"] {
                let decoy = #""resourceVersion":"\#(world.store.revision.number + 2)""#
                let annotations = #"{"a":"\#(String(repeating: "a", count: padding))",\#(decoy)}"#
                try await world.must(
                    .merge(pod, #"{"metadata":{"labels":{"x":"\#(label)"},"annotations":\#(annotations)}}"#))
            }
            #expect(try await world.must(.delete(pod))["metadata.resourceVersion"] == "\(world.store.revision)")
        }
        let replayed = lines(try await watch(target, world))
        #expect(replayed.count == (selector.isEmpty ? 30 : 25))
        #expect(lines(live) == replayed)
    }
}
