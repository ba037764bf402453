internal import Glibc

/// Searching and splitting by bytes.
extension Substring {
    public func hasPrefix(_ part: String) -> Bool { utf8.starts(with: part.utf8) }
    public func hasSuffix(_ part: String) -> Bool { utf8.reversed().starts(with: part.utf8.reversed()) }

    public func trimmingPrefix(_ part: String) -> Substring {
        hasPrefix(part) ? self[utf8.index(startIndex, offsetBy: part.utf8.count)...] : self
    }

    /// - Complexity: O(*nm*) at worst, so `part` must not be long outside text.
    public func firstRange(of part: String) -> Range<Index>? {
        guard !part.isEmpty else { return startIndex..<startIndex }
        var text = self
        var part = part
        let offset: Int? = text.withUTF8 { text in part.withUTF8 { unsafe Self.offset(of: $0, in: text) } }
        guard let offset else { return nil }
        let start = utf8.index(startIndex, offsetBy: offset)
        return start..<utf8.index(start, offsetBy: part.utf8.count)
    }

    private static func offset(of part: UnsafeBufferPointer<UInt8>, in text: UnsafeBufferPointer<UInt8>) -> Int? {
        guard let start = text.baseAddress, let wanted = part.baseAddress else { return nil }
        let end = text.count - part.count + 1
        var offset = 0
        while offset < end, let found = unsafe memchr(start + offset, Int32(wanted.pointee), end - offset) {
            offset = unsafe UnsafeRawPointer(found) - UnsafeRawPointer(start)
            if unsafe memcmp(found, wanted, part.count) == 0 { return offset }
            offset += 1
        }
        return nil
    }

    public func contains(_ part: String) -> Bool { firstRange(of: part) != nil }
    public func contains(_ element: Character) -> Bool { contains(String(element)) }
    public func firstIndex(of element: Character) -> Index? { firstRange(of: String(element))?.lowerBound }
    public func lastIndex(of element: Character) -> Index? { lastIndex { $0.utf8.elementsEqual(element.utf8) } }

    /// - Parameter separator: Not empty.
    public func split(separator: String, maxSplits: Int = .max, omittingEmptySubsequences: Bool = true) -> [Substring] {
        split(maxSplits, omittingEmptySubsequences) { separator.isEmpty ? nil : $0.firstRange(of: separator) }
    }

    public func split(
        maxSplits: Int = .max, omittingEmptySubsequences: Bool = true, whereSeparator isSeparator: (Character) -> Bool
    ) -> [Substring] {
        split(maxSplits, omittingEmptySubsequences) { $0.firstIndex(where: isSeparator).map { $0..<index(after: $0) } }
    }

    private func split(_ splitsMax: Int, _ omitsEmpty: Bool, at next: (Substring) -> Range<Index>?) -> [Substring] {
        var parts: [Substring] = []
        var rest = self
        while parts.count < splitsMax, let separator = next(rest) {
            if !omitsEmpty || separator.lowerBound != rest.startIndex { parts.append(rest[..<separator.lowerBound]) }
            rest = rest[separator.upperBound...]
        }
        if !omitsEmpty || !rest.isEmpty { parts.append(rest) }
        return parts
    }

    public func replacing(_ part: String, with other: String, maxReplacements: Int = .max) -> Substring {
        let parts = split(separator: part, maxSplits: maxReplacements, omittingEmptySubsequences: false)
        return Substring(parts.joined(separator: other))
    }

    /// The lines of a file, also empty ones, without LF, CRLF and a byte order mark.
    public var lines: [Substring] {
        trimmingPrefix("\u{FEFF}").split(separator: "\n", omittingEmptySubsequences: false).map {
            $0.hasSuffix("\r") ? $0.dropLast() : $0
        }
    }

    /// The text without white space at its ends.
    public var trimmed: Substring { drop(while: \.isWhitespace).dropLast(while: \.isWhitespace) }
}
