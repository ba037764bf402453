import APIErrors
import Kubernetes
import SeededRandomness
import Testing
import Wire

@testable import APIClient

@Suite("A response in JSON")
struct JSONResponseTests {
    private let decoder = ResponseDecoder(
        type: MessageType(
            customKind: "Tree", group: "example.com", version: "v1",
            resource: Resource(
                name: "trees", singular: "tree", shortNames: [], categories: [], isNamespaced: false, verbs: [],
                subresources: [])),
        mediaType: .json)

    private func tree(_ name: String, text: String = #"}]\\\"{,:"#) -> String {
        #"{"apiVersion":"example.com/v1","kind":"Tree","metadata":{"name":"\#(name)","resourceVersion":"7"},"text":"\#(text)"}"#
    }

    private func list(_ items: [String]) -> [UInt8] {
        Array(
            #"{ "items" : [ \#(items.joined(separator: " ,\n")) ], "metadata": {"resourceVersion":"9","continue":"c"}}"#
                .utf8)
    }

    private func unexpected(_ warning: String) { Issue.record("\(warning)") }

    @Test("has the other objects if one cannot be read")
    func unreadableObject() throws {
        let deep = String(repeating: "[", count: 500) + String(repeating: "]", count: 500)
        let odd = #"{"apiVersion":"example.com/v1","kind":"Tree","metadata":{"name":"odd"},"spec":\#(deep)}"#
        var warnings: [String] = []
        let read = try decoder.list(list([tree("a"), odd, tree("b")])) { warnings.append($0) }
        #expect(try read.items.map { try $0.metadata().name } == ["a", "b"])
        let event = try decoder.event(ArraySlice(#"{"type":"MODIFIED","object":\#(odd)}"#.utf8)) { warnings.append($0) }
        #expect(event == nil)
        #expect(warnings.count == 2 && warnings.allSatisfy { $0.hasPrefix("Tree odd is left out") })
    }

    @Test("may be a list that is larger than any object, or whose items have no kind")
    func lists() throws {
        let large = (0..<4).map { tree("t\($0)", text: String(repeating: "x", count: 1_000_000)) }
        let read = try decoder.list(list(large + [tree("odd"), #"{"metadata":{"name":"bare"}}"#]), warn: unexpected)
        #expect(try read.items.map { try $0.metadata().name } == ["t0", "t1", "t2", "t3", "odd", "bare"])
        #expect(read.resourceVersion == ResourceVersion(9) && read.continuation == "c")
        for empty in [list([]), Array(#"{"items":null}"#.utf8)] {
            #expect(try decoder.list(empty, warn: unexpected).items.isEmpty)
        }
    }

    @Test("that is cut off is no shorter list")
    func truncation() {
        let bytes = list([tree("a"), tree("b")])
        for count in 0..<bytes.count {
            #expect(throws: APIError.self) { try decoder.list(Array(bytes[..<count]), warn: unexpected) }
        }
    }

    @Test("may be a watch, however the network cuts it")
    func watches() throws {
        let text = """
            {"type":"ADDED","object":\(tree("a"))}{"object":
              \(tree("a")), "type": "DELETED"}
            {"type":"ERROR","object":{"apiVersion":"v1","kind":"Status","code":410}}
            """
        var reader = WatchFrameReader(isJSON: true)
        var events: [String] = []
        for byte in text.utf8 {
            reader.append([byte])
            while let frame = try reader.next() {
                switch try decoder.event(frame, warn: unexpected) {
                case .added(let object): events.append("added \(object.resourceVersion.text)")
                case .deleted: events.append("deleted")
                case .error(let error): events.append("\(error.code)")
                default: events.append("other")
                }
            }
        }
        #expect(events == ["added 7", "deleted", "410"])
    }

    @Test("that is damaged is read or rejected")
    func damage() {
        var random = SeededRandom(seed: Seeds.one(1))
        let marks = Array(#"{}[]",:\ 0"#.utf8)
        var rejectedCount = 0
        for _ in 0..<3_000 {
            var bytes = list([tree("a"), tree("b")])
            for _ in 0..<2 {
                bytes[.random(in: bytes.indices, using: &random)] = marks[.random(in: marks.indices, using: &random)]
            }
            do { _ = try decoder.list(bytes) { _ in } } catch { rejectedCount += 1 }
        }
        #expect((300..<3_000).contains(rejectedCount))
    }
}
