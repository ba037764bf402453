/// Base64 (RFC 4648) in the standard and the URL-safe alphabet.
public enum Base64 {
    /// Encodes with padding.
    public static func encode(_ bytes: [UInt8]) -> String { String(decoding: digits(of: bytes), as: UTF8.self) }

    /// Encodes in the URL-safe alphabet without padding.
    public static func encodeForURL(_ bytes: [UInt8]) -> String {
        let unpadded = digits(of: bytes).prefix { $0 != UInt8(ascii: "=") }
        return String(decoding: unpadded.map(inOtherAlphabet), as: UTF8.self)
    }

    /// Passes the digits and the padding for the bytes at some indices to `write`.
    @inlinable @inline(__always)
    public static func encode(_ indices: Range<Int>, byte: (Int) -> UInt8, write: (UInt8) -> Void) {
        var index = indices.lowerBound
        while index < indices.upperBound {
            let left = indices.upperBound - index
            let a = byte(index)
            let b = left > 1 ? byte(index + 1) : 0
            let c = left > 2 ? byte(index + 2) : 0
            write(digit(a >> 2))
            write(digit((a & 0x3) << 4 | b >> 4))
            write(left > 1 ? digit((b & 0xf) << 2 | c >> 6) : UInt8(ascii: "="))
            write(left > 2 ? digit(c & 0x3f) : UInt8(ascii: "="))
            index += 3
        }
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
        encode(bytes.indices, byte: { bytes[$0] }, write: { digits.append($0) })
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

    @inlinable
    static func digit(_ value: UInt8) -> UInt8 {
        switch value {
        case 0..<26: UInt8(ascii: "A") + value
        case 26..<52: UInt8(ascii: "a") + value - 26
        case 52..<62: UInt8(ascii: "0") + value - 52
        case 62: UInt8(ascii: "+")
        default: UInt8(ascii: "/")
        }
    }

    private static func value(_ digit: UInt8) -> UInt8? {
        switch digit {
        case UInt8(ascii: "A")...UInt8(ascii: "Z"): digit - UInt8(ascii: "A")
        case UInt8(ascii: "a")...UInt8(ascii: "z"): digit - UInt8(ascii: "a") + 26
        case UInt8(ascii: "0")...UInt8(ascii: "9"): digit - UInt8(ascii: "0") + 52
        case UInt8(ascii: "+"): 62
        case UInt8(ascii: "/"): 63
        default: nil
        }
    }

    /// The decoded bytes, or the offset of the invalid byte, as Go's base64 counts it. Line ends are skipped.
    public static func decode(utf8 text: String.UTF8View) -> Result<[UInt8], Corrupt> {
        var out: [UInt8] = []
        out.reserveCapacity(text.count / 4 * 3)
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
            guard padding == .none, let value = value(byte) else {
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
