/// Text in which `%XX` stands for a byte (RFC 3986).
public enum PercentEncoding {
    private static let percent = UInt8(ascii: "%")
    private static let upperDigits = Array("0123456789ABCDEF".utf8)

    /// Whether a byte is a letter, a digit or one of `-._~`, which never need to be encoded.
    public static func isUnreserved(_ byte: UInt8) -> Bool {
        switch byte {
        case 48...57, 65...90, 97...122, 45, 46, 95, 126: true
        default: false
        }
    }

    /// Returns a text with `%XX` for all bytes except those that `isKept` accepts.
    public static func encode(_ text: String, keeping isKept: (UInt8) -> Bool = isUnreserved) -> String {
        String(decoding: encode(bytes: text.utf8, keeping: isKept), as: UTF8.self)
    }

    /// Returns ASCII bytes with `%XX` for all bytes except those that `isKept` accepts.
    public static func encode(bytes: some Sequence<UInt8>, keeping isKept: (UInt8) -> Bool) -> [UInt8] {
        bytes.reduce(into: []) { encoded, byte in
            if isKept(byte) {
                encoded.append(byte)
            } else {
                encoded += [percent, upperDigits[Int(byte >> 4)], upperDigits[Int(byte & 15)]]
            }
        }
    }

    /// Replaces each `%XX` with its byte. An invalid sequence is unchanged, and invalid UTF-8 in the result is repaired.
    public static func decode(_ text: Substring, plusIsSpace: Bool = false) -> String {
        guard text.utf8.contains(where: { $0 == percent || $0 == UInt8(ascii: "+") }) else { return String(text) }
        return String(decoding: decodedBytes(text, plusIsSpace: plusIsSpace).bytes, as: UTF8.self)
    }

    /// Returns the decoded parts of a path between its slashes, without empty ones.
    public static func segments(of path: String) -> [String] {
        var (path, segments) = (path, [String]())
        segments.reserveCapacity(8)
        path.withUTF8 { bytes in
            var (start, isEncoded) = (0, false)
            for end in 0...bytes.count {
                let byte = end < bytes.count ? unsafe bytes[end] : UInt8(ascii: "/")
                if byte == percent { isEncoded = true }
                guard byte == UInt8(ascii: "/") else { continue }
                if start < end {
                    let text = unsafe String(decoding: UnsafeBufferPointer(rebasing: bytes[start..<end]), as: UTF8.self)
                    segments.append(isEncoded ? decode(text[...]) : text)
                }
                (start, isEncoded) = (end + 1, false)
            }
        }
        return segments
    }

    /// Returns the bytes of a text; nil if it has an invalid sequence.
    public static func decodeStrictly(_ text: Substring, plusIsSpace: Bool = false) -> [UInt8]? {
        let (bytes, isValid) = decodedBytes(text, plusIsSpace: plusIsSpace)
        return isValid ? bytes : nil
    }

    /// Returns the bytes of a text, in which invalid sequences are unchanged.
    public static func decodedBytes(_ text: Substring, plusIsSpace: Bool = false) -> (bytes: [UInt8], isValid: Bool) {
        var (bytes, isValid, rest) = ([UInt8](), true, text.utf8[...])
        while let byte = rest.popFirst() {
            if byte == percent {
                if let high = rest.first.flatMap(Hexadecimal.value),
                    let low = rest.dropFirst().first.flatMap(Hexadecimal.value)
                {
                    bytes.append(high << 4 | low)
                    rest = rest.dropFirst(2)
                    continue
                }
                isValid = false
            }
            bytes.append(plusIsSpace && byte == UInt8(ascii: "+") ? UInt8(ascii: " ") : byte)
        }
        return (bytes, isValid)
    }
}
