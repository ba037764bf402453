import Encodings
import Testing

@Suite("PEM")
struct PEMTextTests {
    private static let block: String = "-----BEGIN A-----\nYWJj\nZA==\n-----END A-----\n"

    private func read(_ text: String, isLenient: Bool = false) -> PEMText {
        PEMText(Array(text.utf8), isLenient: isLenient)
    }

    @Test(
        "may have white space, headers and text around it",
        arguments: [
            ("\n", "\r\n"), ("\n", "\n\n"), ("\n", " \t\n"), ("YWJj", " YW Jj"), ("YWJj", "B: c\n\nYWJj"),
            ("YWJj", "B: c\nYWJj"), ("-----BEGIN", "text: a\n-----BEGIN"), ("END A-----\n", "END A-----"),
        ])
    func accepted(part: String, other: String) {
        let text: PEMText = read(Self.block.replacing(part, with: other))
        #expect(text.labels == ["A"])
        #expect(text.blocks.first?.bytes == Array("abcd".utf8))
        #expect(text.blocks.first?.hasHeaders == other.hasPrefix("B:"))
        #expect(text.damaged.isEmpty)
    }

    @Test(
        "continues after a damaged block",
        arguments: [
            ("END A", "END B"), ("-----END A-----\n", ""), ("ZA==", "ZA"), ("ZA==", "B: c"),
            ("-----BEGIN", " -----BEGIN"),
            ("END A-----", "END A-----a"),
        ])
    func damaged(part: String, other: String) {
        let text: PEMText = read(Self.block.replacing(part, with: other) + Self.block)
        #expect(text.labels == ["A"])
        #expect(text.damaged.map(\.line) == [1])
    }

    @Test(
        "has a byte order mark or control characters only by the lenient rules",
        arguments: [("-----BEGIN", "\u{feff}-----BEGIN"), ("\n", "\r\r\n"), ("\n", "\u{a0}\n")])
    func lenient(part: String, other: String) {
        let text: String = Self.block.replacing(part, with: other)
        #expect(read(text).blocks.isEmpty)
        #expect(read(text, isLenient: true).blocks.map(\.bytes) == [Array("abcd".utf8)])
    }

    @Test("is written in lines of 64 digits")
    func written() {
        let text: String = PEMText.encode([UInt8](repeating: 0, count: 49), label: "A")
        #expect(text == "-----BEGIN A-----\n\(String(repeating: "A", count: 64))\nAA==\n-----END A-----\n")
    }
}
