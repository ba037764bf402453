import GRPC
import Testing
@testable import Bulk

@Suite("What a client has followed")
struct FollowPositionTests {
    @Test(
        "is one revision, or one for each selected resource",
        arguments: [
            ("", 2, ["", ""], ""), ("7", 2, ["7", "7"], "7"), ("7,9", 2, ["7", "9"], "7,9"),
            (",9", 2, ["", "9"], ",9"),
            ("7", 1, ["7"], "7"),
        ] as [(String, Int, [String], String)])
    func texts(text: String, count: Int, revisions: [String], shown: String) throws {
        let position = try FollowPosition(text, count: count)
        #expect(position.revisions == revisions)
        #expect(position.text == shown)
    }

    @Test("does not fit a request with other selections")
    func mismatch() {
        #expect { try FollowPosition("1,2", count: 3) } throws: { ($0 as? GRPCStatus)?.code == .invalidArgument }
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
