import CaseFiles
import Testing
import Wire

@Suite("A file of several documents")
struct DocumentsTests {
    @Test("is split as kubectl splits it", arguments: try Case.load("documents"))
    func splits(_ example: Case) {
        let file = Array(example.given.joined(separator: "\n").utf8)
        #expect(said(of: file) == example.expected.joined(separator: "\n"))
    }

    @Test("may be in UTF-16, as Windows writes it")
    func encodings() {
        let text = "\u{feff}a: |\r\n  ä😀\r\n---\r\nb: 2"
        let little = text.utf16.flatMap { [UInt8(truncatingIfNeeded: $0), UInt8($0 >> 8)] }
        let big = text.utf16.flatMap { [UInt8($0 >> 8), UInt8(truncatingIfNeeded: $0)] }
        for file in [Array(text.utf8), little, big] {
            #expect(said(of: file) == "1: {\"a\":\"ä😀\\n\"}\n4: {\"b\":2}")
        }
    }

    /// The line and the JSON of each document, or the error.
    private func said(of file: [UInt8]) -> String {
        do {
            return try ConfigurationFile(file).documents.map { "\($0.outline.line): \(text($0.value.json))" }
                .joined(separator: "\n")
        } catch {
            return error.description
        }
    }
}
