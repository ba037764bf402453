import ByteText
import SeededRandomness
import Testing

@Suite("Text as bytes")
struct ByteTextTests {
    /// Swift's own strings join or confuse these.
    private static let pieces = [
        "/", "a", "..", "\u{301}", "\u{600}", "\r", "\n", "e", "\u{e9}", "K", "\u{212a}", "\u{1f1e9}",
    ]

    @Test("every function agrees with the same one on an array of scalars", arguments: Seeds.each(0..<4))
    func agreement(seed: UInt64) {
        var random = SeededRandom(seed: seed)
        func text(_ counts: ClosedRange<Int>) -> String {
            (0..<Int.random(in: counts, using: &random)).compactMap { _ in Self.pieces.randomElement(using: &random) }
                .joined()
        }
        func scalars(_ text: some StringProtocol) -> [UInt32] { text.unicodeScalars.map(\.value) }
        for _ in 0..<300 {
            let (whole, part, count) = (text(0...12), text(1...2), Int.random(in: 0...3, using: &random))
            let (all, some) = (scalars(whole), scalars(part))
            let found: [Bool] = [
                whole == part, whole < part, whole.hasPrefix(part), whole.hasSuffix(part), whole[...].hasSuffix(part),
                whole.contains(part),
            ]
            let isSuffix = all.reversed().starts(with: some.reversed())
            let wanted: [Bool] = [
                all == some, all.lexicographicallyPrecedes(some), all.starts(with: some), isSuffix, isSuffix,
                all.contains(some),
            ]
            #expect(found == wanted, "\(all) \(some)")
            let slices: [Substring] = [
                whole.prefix(count), whole.suffix(count), whole.dropFirst(count), whole.dropLast(count),
            ]
            let others: [ArraySlice<UInt32>] = [
                all.prefix(count), all.suffix(count), all.dropFirst(count), all.dropLast(count),
            ]
            #expect(slices.map(scalars) == others.map(Array.init))
            #expect(scalars(whole.replacing(part, with: "a")) == all.replacing(some, with: [97]))
            for omits in [true, false] {
                let parts = whole.split(separator: "/", maxSplits: count, omittingEmptySubsequences: omits)
                #expect(
                    parts.map(scalars)
                        == all.split(separator: 47, maxSplits: count, omittingEmptySubsequences: omits).map(Array.init))
            }
        }
    }

    @Test("normal forms differ, also in synthesized conformances")
    func normalForms() {
        struct Name: Equatable {
            var text = ""
            var optional: String?
            var list: [String] = []
        }
        let (one, other) = ("\u{e9}", "e\u{301}")
        #expect(Name(text: one) != Name(text: other))
        #expect(Name(optional: one) != Name(optional: other))
        #expect(Name(list: [one]) != Name(list: [other]))
        #expect(!TextSet([one]).contains(other))
    }

    @Test("lines end with LF or CRLF")
    func lines() { #expect("\u{FEFF}a\r\n\r\nb\n\u{301}".lines == ["a", "", "b", "\u{301}"]) }
}
