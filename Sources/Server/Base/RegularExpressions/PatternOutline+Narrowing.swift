internal import Saturating
internal import Wire

// RE2 matches bytes, and copies a class for each repetition. `[\pL\pN]{0,256}` is common in schemas, and would take a
// quarter of a second and several MB. Such classes are therefore reduced to what matters for one text.
extension PatternOutline {
    private static let largePatternSize: SaturatingInt = 20_000
    private static let largeClassSize: Int = 32
    private static let scalarMax: UInt32 = 0x10FFFF

    var needsNarrowing: Bool {
        problem == nil && cost.size > Self.largePatternSize && pieces.contains { Self.largeClass($0) != nil }
    }

    /// Returns a pattern without large classes that gives the same results for `text`, and for any text in ASCII.
    func narrowed(for text: String) throws(RegularExpressionError) -> String {
        guard Budget.spend(steps: text.utf8.count / 4) else { throw .tooLarge(pattern) }
        let others = Set(text.unicodeScalars.lazy.filter { !$0.isASCII })
        let alphabet = (0...0x7F).map { Unicode.Scalar($0 as UInt8) } + others.sorted()
        var known: [TextKey: String] = [:]
        return try self.text { (piece) throws(RegularExpressionError) in
            guard let source = Self.largeClass(piece) else { return piece.text }
            let narrow = if let narrow = known[source] { narrow } else { try Self.narrow(source, to: alphabet) }
            known[source] = narrow
            guard Budget.spend(steps: narrow.utf8.count) else { throw .tooLarge(pattern) }
            return narrow
        }
    }

    /// Returns a piece as a pattern of its own, if it is a large class.
    private static func largeClass(_ piece: Piece) -> String? {
        guard case .character(let size, let ignoresCase) = piece.kind, size > largeClassSize else { return nil }
        return ignoresCase ? "(?i)" + piece.text : piece.text
    }

    /// Each character of the alphabet also decides for the gap before it, and the last one for the rest. Most texts
    /// therefore give the same few ranges.
    private static func narrow(_ source: String, to alphabet: [Unicode.Scalar]) throws(RegularExpressionError) -> String
    {
        let members = try RegularExpression(source, mayNarrow: false)
        var ranges: [ClosedRange<UInt32>] = []
        var low: UInt32 = 0
        for scalar in alphabet {
            let high = scalar == alphabet.last ? scalarMax : scalar.value
            if members.matches(String(scalar)) {
                let isAdjacent = ranges.last.map { $0.upperBound + 1 == low } ?? false
                ranges.append((isAdjacent ? ranges.removeLast().lowerBound : low)...high)
            }
            low = high + 1
        }
        let items = ranges.map { "\(escaped($0.lowerBound))-\(escaped($0.upperBound))" }
        return "(?-i:[\(items.isEmpty ? #"^\s\S"# : items.joined())])"
    }
}
