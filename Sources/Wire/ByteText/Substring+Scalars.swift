/// Positions and elements. An element is one Unicode scalar, like a rune in Go.
extension Substring {
    /// The elements, for loops and generic algorithms.
    public var runes: LazyMapSequence<UnicodeScalarView, Character> { unicodeScalars.lazy.map(Character.init) }

    public var count: Int { unicodeScalars.count }
    public var isEmpty: Bool { startIndex == endIndex }
    public var first: Character? { unicodeScalars.first.map(Character.init) }
    public var last: Character? { unicodeScalars.last.map(Character.init) }

    public func index(after index: Index) -> Index { unicodeScalars.index(after: index) }
    public func index(before index: Index) -> Index { unicodeScalars.index(before: index) }

    public subscript(range: PartialRangeFrom<Index>) -> Substring { self[range.lowerBound..<endIndex] }
    public subscript(range: PartialRangeUpTo<Index>) -> Substring { self[startIndex..<range.upperBound] }
    public subscript(range: PartialRangeThrough<Index>) -> Substring { self[..<index(after: range.upperBound)] }

    public func prefix(_ count: Int) -> Substring { Substring(unicodeScalars.prefix(count)) }
    public func suffix(_ count: Int) -> Substring { Substring(unicodeScalars.suffix(count)) }
    public func dropFirst(_ count: Int = 1) -> Substring { Substring(unicodeScalars.dropFirst(count)) }
    public func dropLast(_ count: Int = 1) -> Substring { Substring(unicodeScalars.dropLast(count)) }

    public func firstIndex(where matches: (Character) -> Bool) -> Index? {
        unicodeScalars.firstIndex { matches(Character($0)) }
    }

    public func lastIndex(where matches: (Character) -> Bool) -> Index? {
        unicodeScalars.lastIndex { matches(Character($0)) }
    }

    public func prefix(while matches: (Character) -> Bool) -> Substring {
        self[..<(firstIndex { !matches($0) } ?? endIndex)]
    }

    public func drop(while matches: (Character) -> Bool) -> Substring { self[prefix(while: matches).endIndex...] }

    public func dropLast(while matches: (Character) -> Bool) -> Substring {
        lastIndex { !matches($0) }.map { self[...$0] } ?? self[..<startIndex]
    }

    public func contains(where matches: (Character) -> Bool) -> Bool { firstIndex(where: matches) != nil }
    public func allSatisfy(_ matches: (Character) -> Bool) -> Bool { !contains { !matches($0) } }

    public func filter(_ isIncluded: (Character) throws -> Bool) rethrows -> String {
        String(String.UnicodeScalarView(try unicodeScalars.filter { try isIncluded(Character($0)) }))
    }

    public mutating func popFirst() -> Character? { isEmpty ? nil : removeFirst() }

    @discardableResult
    public mutating func removeFirst() -> Character {
        defer { self = dropFirst() }
        return Character(unicodeScalars[startIndex])
    }

    @discardableResult
    public mutating func removeLast() -> Character {
        defer { self = dropLast() }
        return Character(unicodeScalars[index(before: endIndex)])
    }
}
