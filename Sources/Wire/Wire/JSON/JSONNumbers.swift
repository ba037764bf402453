extension ByteCursor {
    /// The integer in a range, or nil if it has a fraction or an exponent, or is too large.
    func int(_ range: Range<Int>) -> Int64? {
        var index = range.lowerBound
        let isNegative = index < range.upperBound && self[index] == UInt8(ascii: "-")
        if isNegative { index += 1 }
        guard index < range.upperBound else { return nil }
        var value: Int64 = 0
        while index < range.upperBound {
            guard UInt8(ascii: "0")...UInt8(ascii: "9") ~= self[index] else { return nil }
            let digit = Int64(self[index] - UInt8(ascii: "0"))
            let (tenfold, overflow) = value.multipliedReportingOverflow(by: 10)
            let (next, carry) = tenfold.subtractingReportingOverflow(digit)
            if overflow || carry { return nil }
            value = next
            index += 1
        }
        if isNegative { return value }
        return value == .min ? nil : -value
    }

    /// Copies valid JSON without its white space.
    func compacted(_ range: Range<Int>) -> [UInt8] {
        if !subrange(range).hasSpace { return array(range) }
        var out: [UInt8] = []
        out.reserveCapacity(range.count)
        var isString = false
        var index = range.lowerBound
        while index < range.upperBound {
            let byte = self[index]
            if isString, byte == UInt8(ascii: "\\"), index + 1 < range.upperBound {
                out.append(byte)
                index += 1
            } else if byte == UInt8(ascii: "\"") {
                isString.toggle()
            }
            if isString || byte > 0x20 { out.append(self[index]) }
            index += 1
        }
        return out
    }

    /// Whether a remaining byte is a space or a control character.
    private var hasSpace: Bool {
        var rest = self
        while rest.remaining >= 8 {
            if (rest.nextWord &- 0x2121_2121_2121_2121) & ~rest.nextWord & 0x8080_8080_8080_8080 != 0 { return true }
            rest.position += 8
        }
        return TextBytes(cursor: rest).contains { $0 <= 0x20 }
    }
}
