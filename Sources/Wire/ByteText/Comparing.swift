// Kubernetes handles text as bytes and code points. Swift's strings work on grapheme clusters, so that a slash with a
// combining accent is no slash, and compare their normal forms, so that two user names can be one. This module has
// Kubernetes' meaning under Swift's names, and takes precedence in each file that imports it or Wire.
// `tools/checks/check-text` finds calls that still go to Swift's functions. See docs/decisions/0021-text-is-bytes.md.

internal import Glibc

extension String {
    /// Whether both have the same bytes.
    public static func == (a: String, b: String) -> Bool {
        if a._isIdentical(to: b) { return true }
        let count: Int = a.utf8.count
        // Swift tells short strings apart without reading memory. What it finds different has different bytes.
        return count == b.utf8.count && (count > 15 || areEquivalent(a, b)) && a.compare(b) == 0
    }

    public static func != (a: String, b: String) -> Bool { !(a == b) }

    public static func ~= (pattern: String, text: String) -> Bool { pattern == text }

    /// Compares bytes, as Go does.
    public static func < (a: String, b: String) -> Bool { a.compare(b) < 0 }

    /// Whether the bytes of `part` follow `offset`. They must fit.
    func has(_ part: String, at offset: Int) -> Bool {
        var text = self
        var part = part
        return text.withUTF8 { text in
            part.withUTF8 { unsafe order(UnsafeBufferPointer(rebasing: text[offset...]), $0) == 0 }
        }
    }

    /// Negative if the bytes come before the others, and zero if they are the same.
    private func compare(_ other: String) -> Int {
        var one = self
        var other = other
        return one.withUTF8 { one in
            other.withUTF8 { other in
                let order = unsafe order(one, other)
                return order != 0 ? order : one.count - other.count
            }
        }
    }
}

/// Swift's own comparison.
private func areEquivalent<Text: Equatable>(_ a: Text, _ b: Text) -> Bool { a == b }

/// Compares as many bytes as both have.
private func order(_ one: UnsafeBufferPointer<UInt8>, _ other: UnsafeBufferPointer<UInt8>) -> Int {
    guard let a = one.baseAddress, let b = other.baseAddress else { return 0 }
    return Int(unsafe memcmp(a, b, min(one.count, other.count)))
}

extension String? {
    @inlinable
    public static func == (a: String?, b: String?) -> Bool {
        switch (a, b) {
        case (let a?, let b?): a == b
        case (.none, .none): true
        default: false
        }
    }

    @inlinable
    public static func != (a: String?, b: String?) -> Bool { !(a == b) }
}

extension [String] {
    public static func == (a: [String], b: [String]) -> Bool { a.count == b.count && a.elementsEqual(b) { $0 == $1 } }

    public static func != (a: [String], b: [String]) -> Bool { !(a == b) }

    public func contains(_ text: String) -> Bool { contains { $0 == text } }
}
