import Testing
import Wire

@Suite("Text with colons in YAML")
struct YAMLQuotingTests {
    private func yaml(_ text: String) throws -> String {
        var writer = ByteWriter()
        try Value.list([.string(text)]).json.withRawSpan { try writer.append(yaml: $0) }
        return String(decoding: writer.array(), as: UTF8.self)
    }

    @Test("is quoted if it looks like a number in base 60", arguments: ["1:30", "-1_0:9:59", "+0:0.", "80:8.5_"])
    func quoted(text: String) throws { #expect(try yaml(text) == "- \"\(text)\"\n") }

    @Test("is plain otherwise", arguments: ["1:60", "1:300", "1::3", "_1:3", "1:3a", "1:3.a", "1.5:3", "a:1"])
    func plain(text: String) throws { #expect(try yaml(text) == "- \(text)\n") }
}
