/// Base64 (RFC 4648) in the standard and the URL-safe alphabet.
public enum Base64 {
    /// Encodes with padding.
    public static func encode(_ bytes: [UInt8]) -> String { String(decoding: digits(of: bytes), as: UTF8.self) }

    /// Encodes in the URL-safe alphabet without padding.
    public static func encodeForURL(_ bytes: [UInt8]) -> String {
        let unpadded = digits(of: bytes).prefix { $0 != UInt8(ascii: "=") }
        return String(decoding: unpadded.map(inOtherAlphabet), as: UTF8.self)
    }

    /// Passes the digits and the padding for the bytes at some indices to `write`, up to eight at a time.
    ///
    /// - Parameter write: Gets the first digit in the lowest byte of a word, and the number of digits.
    @inlinable @inline(__always)
    public static func encode(_ indices: Range<Int>, byte: (Int) -> UInt8, write: (UInt64, _ count: Int) -> Void) {
        var index: Int = indices.lowerBound
        while indices.upperBound - index >= 6 {
            var block: UInt64 = 0
            for offset in 0..<6 { block = block << 8 | UInt64(byte(index + offset)) }
            write(digits(ofBlock: block), 8)
            index += 6
        }
        let left: Int = indices.upperBound - index
        guard left > 0 else { return }
        var block: UInt64 = 0
        for offset in 0..<left { block |= UInt64(byte(index + offset)) << (40 - 8 * offset) }
        let used: UInt64 = (1 << (8 * ((left * 4 + 2) / 3))) - 1
        write(digits(ofBlock: block) & used | ones * UInt64(UInt8(ascii: "=")) & ~used, (left + 2) / 3 * 4)
    }

    /// Decodes a padded text. Returns nil if it differs from the output of ``encode(_:)``.
    public static func decode(_ text: String) -> [UInt8]? {
        guard case .success(let bytes) = decode(utf8: text.utf8), digits(of: bytes).elementsEqual(text.utf8) else {
            return nil
        }
        return bytes
    }

    /// Decodes an unpadded text in the URL-safe alphabet. Returns nil if it is not canonical.
    public static func decodeFromURL(_ text: some StringProtocol) -> [UInt8]? {
        guard !text.utf8.contains(UInt8(ascii: "=")) else { return nil }
        let padding = repeatElement(UInt8(ascii: "="), count: (4 - text.utf8.count % 4) % 4)
        return decode(String(decoding: text.utf8.map(inOtherAlphabet) + padding, as: UTF8.self))
    }

    private static func digits(of bytes: [UInt8]) -> [UInt8] {
        var digits: [UInt8] = []
        digits.reserveCapacity((bytes.count + 2) / 3 * 4)
        encode(bytes.indices, byte: { bytes[$0] }) { word, count in
            for place in 0..<count { digits.append(UInt8(truncatingIfNeeded: word >> (8 * place))) }
        }
        return digits
    }

    /// Converts in both directions, so that a digit of the wrong alphabet becomes an invalid one.
    private static func inOtherAlphabet(_ digit: UInt8) -> UInt8 {
        switch digit {
        case UInt8(ascii: "+"): UInt8(ascii: "-")
        case UInt8(ascii: "-"): UInt8(ascii: "+")
        case UInt8(ascii: "/"): UInt8(ascii: "_")
        case UInt8(ascii: "_"): UInt8(ascii: "/")
        default: digit
        }
    }

    /// A 1 in each byte.
    @inlinable static var ones: UInt64 { 0x0101_0101_0101_0101 }

    /// Returns the eight digits of six bytes, which are in big-endian order.
    ///
    /// It has no branches, since the processor would mispredict them for compressed or encrypted bytes.
    @inlinable @inline(__always)
    static func digits(ofBlock block: UInt64) -> UInt64 {
        var values: UInt64 = (block & 0xffff_ff00_0000) << 8 | block & 0xff_ffff
        values = (values & 0x00ff_f000_00ff_f000) << 4 | values & 0x0000_0fff_0000_0fff
        values = (values & 0x0fc0_0fc0_0fc0_0fc0) << 2 | values & 0x003f_003f_003f_003f
        func isAtLeast(_ limit: UInt64) -> UInt64 { (values &+ ones &* (128 &- limit)) >> 7 & ones }
        // The ranges of the alphabet begin at `A`, `a`, `0`, `+` and `/`. No byte overflows into the next one.
        let raised: UInt64 = values &+ ones &* 65 &+ isAtLeast(26) &* 6 &+ isAtLeast(63) &* 3
        return (raised &- isAtLeast(52) &* 75 &- isAtLeast(62) &* 15).byteSwapped
    }

    /// The value of each byte; nil if it is no digit.
    private static let values: [UInt8?] = {
        var values: [UInt8?] = Array(repeating: nil, count: 256)
        for value: UInt8 in 0..<64 { values[Int(digits(ofBlock: UInt64(value)) >> 56)] = value }
        return values
    }()

    /// The decoded bytes, or the offset of the invalid byte, as Go's base64 counts it. Line ends are skipped.
    public static func decode(utf8 text: String.UTF8View) -> Result<[UInt8], Corrupt> {
        var out: [UInt8] = []
        out.reserveCapacity(text.count / 4 * 3)
        let values: [UInt8?] = Self.values
        var bits: UInt32 = 0
        var digits = 0
        var padding = Padding.none
        var offset = 0
        for byte in text {
            defer { offset += 1 }
            if byte == 0x0a || byte == 0x0d { continue }
            let isPadding = byte == UInt8(ascii: "=")
            switch padding {
            case .none where isPadding && digits >= 2:
                padding = digits == 2 ? .half : .complete
                continue
            case .half where isPadding:
                padding = .complete
                continue
            case .half: return .failure(Corrupt(offset: offset - 1))
            case .none, .complete: break
            }
            guard padding == .none, let value = values[Int(byte)] else {
                return .failure(Corrupt(offset: offset))
            }
            bits = bits << 6 | UInt32(value)
            digits += 1
            guard digits == 4 else { continue }
            out.append(UInt8(bits >> 16 & 0xff))
            out.append(UInt8(bits >> 8 & 0xff))
            out.append(UInt8(bits & 0xff))
            (bits, digits) = (0, 0)
        }
        switch padding {
        case .none where digits > 0: return .failure(Corrupt(offset: offset - digits))
        case .half: return .failure(Corrupt(offset: offset))
        case .none, .complete: break
        }
        if digits == 2 { out.append(UInt8(bits >> 4 & 0xff)) }
        if digits == 3 { out += [UInt8(bits >> 10 & 0xff), UInt8(bits >> 2 & 0xff)] }
        return .success(out)
    }

    public struct Corrupt: Error { public let offset: Int }

    /// Whether `=` or `==` has been read; half is the first of two.
    private enum Padding { case none, half, complete }
}
