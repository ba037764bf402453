internal import CRE2
internal import Saturating
internal import Wire

/// A pattern that RE2 has compiled. Compiling and searching spend from the current budget before they start.
@safe final class RE2Program: @unchecked Sendable {
    /// A budget can pay for this size.
    private static let sizeMax: SaturatingInt = 2_000_000
    private static let stepsPerInstruction: Int = 4
    private static let visitsPerStep: SaturatingInt = 12

    let cost: PatternCost
    /// The most memory that it can take, with the states that searches cache.
    let byteCount: Int
    private let raw: OpaquePointer

    /// - Parameter pattern: What errors quote.
    init(_ outline: PatternOutline, for pattern: String) throws(RegularExpressionError) {
        let cost = outline.cost
        guard cost.size <= Self.sizeMax else { throw .tooLarge(pattern) }
        var text = outline.text { $0.text }
        let size = Int(cost.size)
        guard Budget.spend(steps: 100 + text.utf8.count + size * Self.stepsPerInstruction) else {
            throw .tooLarge(pattern)
        }
        // The states of a search get a third of what the program leaves. With too little, RE2 only gets slower.
        let bytesMax = 32 * size + min(48 << 10 + 512 * size, 2 << 20)
        self.cost = cost
        byteCount = bytesMax + 32 * text.utf8.count
        unsafe raw = text.withUTF8 { unsafe martlet_re2_new($0.baseAddress, $0.count, Int64(bytesMax)) }

        let error = unsafe martlet_re2_error_of(raw)
        if let reason = unsafe error.reason {
            let part = unsafe error.part.map {
                unsafe String(decoding: UnsafeBufferPointer(start: $0, count: error.part_count), as: UTF8.self)
            }
            throw RegularExpressionError(unsafe String(cString: reason), part ?? pattern)
        }
        if let problem = outline.problem { throw problem }
    }

    deinit { unsafe martlet_re2_delete(raw) }

    /// Returns whether a match ends within the first `count` bytes; nil if the budget is exhausted.
    func matches(_ text: String, within count: Int) -> Bool? {
        guard spend(forBytes: count, at: cost) else { return nil }
        var text = text
        return text.withUTF8 {
            unsafe martlet_re2_search(raw, $0.baseAddress, $0.count, 0, count, cost.isAnchored, false).is_found
        }
    }

    /// Returns the leftmost match in `range`, where the text ends for the search. It may be inside a character.
    ///
    /// - Parameter cost: What the budget pays for.
    func search(_ text: [UInt8], in range: Range<Int>, at cost: PatternCost) -> Range<Int>? {
        precondition(range.upperBound <= text.count)
        guard spend(forBytes: range.count, at: cost) else { return nil }
        let end = range.upperBound
        let match = unsafe martlet_re2_search(raw, text, end, range.lowerBound, end, cost.isAnchored, true)
        return match.is_found ? match.start..<match.end : nil
    }

    private func spend(forBytes count: Int, at cost: PatternCost) -> Bool {
        let steps = 2 + (cost.visits(forBytes: count) + SaturatingInt(count)) / Self.visitsPerStep
        return Budget.spend(steps: Int(steps))
    }
}
