/// The functions of `Substring`, for a whole string.
extension String {
    private var all: Substring { Substring(self) }

    public var runes: LazyMapSequence<Substring.UnicodeScalarView, Character> { all.runes }
    public var count: Int { unicodeScalars.count }
    public var first: Character? { all.first }
    public var last: Character? { all.last }
    public var lines: [Substring] { all.lines }
    public var trimmed: String { String(all.trimmed) }

    public func index(after index: Index) -> Index { unicodeScalars.index(after: index) }
    public func index(before index: Index) -> Index { unicodeScalars.index(before: index) }

    public subscript(range: PartialRangeFrom<Index>) -> Substring { all[range] }
    public subscript(range: PartialRangeUpTo<Index>) -> Substring { all[range] }
    public subscript(range: PartialRangeThrough<Index>) -> Substring { all[range] }

    public func prefix(_ count: Int) -> Substring { all.prefix(count) }
    public func suffix(_ count: Int) -> Substring { all.suffix(count) }
    public func dropFirst(_ count: Int = 1) -> Substring { all.dropFirst(count) }
    public func dropLast(_ count: Int = 1) -> Substring { all.dropLast(count) }
    public func prefix(while matches: (Character) -> Bool) -> Substring { all.prefix(while: matches) }
    public func drop(while matches: (Character) -> Bool) -> Substring { all.drop(while: matches) }
    public func dropLast(while matches: (Character) -> Bool) -> Substring { all.dropLast(while: matches) }
    public func firstIndex(where matches: (Character) -> Bool) -> Index? { all.firstIndex(where: matches) }
    public func lastIndex(where matches: (Character) -> Bool) -> Index? { all.lastIndex(where: matches) }
    public func contains(where matches: (Character) -> Bool) -> Bool { all.contains(where: matches) }
    public func allSatisfy(_ matches: (Character) -> Bool) -> Bool { all.allSatisfy(matches) }
    public func filter(_ isIncluded: (Character) -> Bool) -> String { all.filter(isIncluded) }

    @discardableResult
    public mutating func removeFirst() -> Character { Character(unicodeScalars.removeFirst()) }

    @discardableResult
    public mutating func removeLast() -> Character { Character(unicodeScalars.removeLast()) }

    public mutating func removeLast(_ count: Int) { unicodeScalars.removeLast(count) }

    public func hasPrefix(_ part: String) -> Bool { part.utf8.count <= utf8.count && has(part, at: 0) }

    public func hasSuffix(_ part: String) -> Bool {
        part.utf8.count <= utf8.count && has(part, at: utf8.count - part.utf8.count)
    }

    public func trimmingPrefix(_ part: String) -> Substring { all.trimmingPrefix(part) }
    public func firstRange(of part: String) -> Range<Index>? { all.firstRange(of: part) }
    public func contains(_ part: String) -> Bool { all.contains(part) }
    public func contains(_ element: Character) -> Bool { all.contains(element) }
    public func firstIndex(of element: Character) -> Index? { all.firstIndex(of: element) }
    public func lastIndex(of element: Character) -> Index? { all.lastIndex(of: element) }

    public func split(separator: String, maxSplits: Int = .max, omittingEmptySubsequences: Bool = true) -> [Substring] {
        all.split(separator: separator, maxSplits: maxSplits, omittingEmptySubsequences: omittingEmptySubsequences)
    }

    public func split(
        maxSplits: Int = .max, omittingEmptySubsequences: Bool = true, whereSeparator isSeparator: (Character) -> Bool
    ) -> [Substring] {
        all.split(
            maxSplits: maxSplits, omittingEmptySubsequences: omittingEmptySubsequences, whereSeparator: isSeparator)
    }

    public func replacing(_ part: String, with other: String, maxReplacements: Int = .max) -> String {
        String(all.replacing(part, with: other, maxReplacements: maxReplacements))
    }
}
