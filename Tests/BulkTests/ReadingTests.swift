import GRPC
import SeededRandomness
import StoreCore
import Testing
@testable import Bulk

@Suite("What a client has followed")
struct FollowPositionTests {
    private func take(from position: inout FollowPosition<Int64>) -> [Int64] {
        var taken: [Int64] = []
        _ = position.merge()
        while let change = position.nextChange {
            taken.append(change)
            position.removeNextChange()
        }
        return taken
    }

    @Test(
        "is read from one revision, or from one for each selected resource",
        arguments: [("", ["", ""], nil), ("7", ["7", "7"], 7), ("9,7", ["9", "7"], 7), (",9", ["", "9"], nil)]
            as [(String, [String], Int64?)])
    func texts(text: String, starts: [String], revision: Int64?) throws {
        let position = try FollowPosition<Int64>(text, count: 2)
        #expect(position.starts == starts && position.revision?.number == revision)
    }

    @Test("does not fit a request with other selections")
    func mismatch() {
        #expect { try FollowPosition<Int64>("1,2", count: 3) } throws: { ($0 as? GRPCStatus)?.code == .invalidArgument }
    }

    @Test("waits for a quiet watch to confirm that it has nothing earlier")
    func quietWatch() throws {
        var position = try FollowPosition<Int64>("5", count: 2)
        position.add(8, at: Revision(8), of: 0)
        #expect(take(from: &position).isEmpty)
        #expect(position.awaited == Revision(8) && !position.needsChanges(of: 0) && position.needsChanges(of: 1))
        position.advance(1, to: Revision(9))
        #expect(take(from: &position) == [8])
        #expect(position.awaited == nil && position.revision == Revision(8))
    }

    @Test("begins when all lists have reached one revision")
    func lists() throws {
        var position = try FollowPosition<Int64>("", count: 2)
        position.advance(0, to: Revision(10))
        position.advance(1, to: Revision(12))
        #expect(position.revision == nil && position.awaited == Revision(12))
        position.add(11, at: Revision(11), of: 0)
        position.advance(0, to: Revision(12))
        #expect(take(from: &position) == [11])
        #expect(position.revision == Revision(12))
    }

    @Test("never passes a change that was not taken, however the watches interleave", arguments: Seeds.each(1...30))
    func anyTiming(seed: UInt64) throws {
        var random = SeededRandom(seed: seed)
        var unread: [[Int64]] = [[], [], []]
        for revision in Int64(2)...100 { unread[random.below(3)].append(revision) }
        var position = try FollowPosition<Int64>("1", count: 3)
        var taken: [Int64] = []
        while position.revision != Revision(100) {
            let watch = random.below(3)
            guard position.needsChanges(of: watch) else { continue }
            let part = Array(unread[watch].prefix(random.below(5)))
            unread[watch].removeFirst(part.count)
            for revision in part { position.add(revision, at: Revision(revision), of: watch) }
            if part.isEmpty { position.advance(watch, to: Revision((unread[watch].first ?? 101) - 1)) }
            taken += take(from: &position)
            #expect(position.revision?.number == taken.last ?? 1)
        }
        #expect(taken == Array(2...100))
    }
}

@Suite("The selections of a request")
struct SelectionTests {
    private func request(_ build: (inout FieldWriter) -> Void) throws -> SelectionRequest {
        var writer = FieldWriter()
        build(&writer)
        return try SelectionRequest(writer.bytes)
    }

    private func pods(_ names: [String], _ writer: inout FieldWriter) {
        writer.addMessage(1) { selection in
            selection.addMessage(1) { target in
                target.add(1, "v1")
                target.add(2, "pods")
            }
            for name in names { selection.add(2, name) }
        }
    }

    @Test("are lists, or single objects by their names")
    func names() throws {
        let resources = try SelectedResource.all(
            of: request { writer in
                pods([], &writer)
                pods(["a", "b"], &writer)
            })
        #expect(resources.map(\.selection) == [0, 1, 1])
        #expect(resources.map(\.name) == [nil, "a", "b"])
    }

    @Test("are needed, complete, and not too many")
    func refusals() throws {
        let requests = [
            (try request { _ in }, GRPCStatus.Code.invalidArgument),
            (try request { $0.addMessage(1) { _ in } }, .invalidArgument),
            (try request { pods((0...1_000).map { "p\($0)" }, &$0) }, .resourceExhausted),
            (
                try request { writer in
                    pods([], &writer)
                    writer.add(3, UInt64(2))
                }, .invalidArgument
            ),
        ]
        for (request, code) in requests {
            #expect { try SelectedResource.all(of: request) } throws: { ($0 as? GRPCStatus)?.code == code }
        }
    }

    @Test("count their selectors once for each name")
    func longSelectors() throws {
        var long = try request { pods(["a", "b"], &$0) }
        long.selections[0].labelSelector = String(repeating: "a", count: 1 << 19)
        #expect(try SelectedResource.all(of: long).count == 2)
        long.selections[0].fieldSelector = "a"
        #expect { try SelectedResource.all(of: long) } throws: { ($0 as? GRPCStatus)?.code == .resourceExhausted }
    }
}
