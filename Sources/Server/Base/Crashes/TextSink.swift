import Encodings

/// Receives text byte by byte. Writing to it allocates nothing, since a crash may have happened in the allocator.
package protocol TextSink {
    mutating func put(byte: UInt8)
}

extension TextSink {
    /// Writes `literal` as it is, and then `text` with `%XX` for each byte that is not printable ASCII.
    package mutating func put(_ literal: String, _ text: String = "") {
        for byte in literal.utf8 { put(byte: byte) }
        put(encoding: text) { $0 >= 0x20 && $0 < 0x7F }
    }

    mutating func put(encoding text: String, keeping isKept: (UInt8) -> Bool = PercentEncoding.isUnreserved) {
        for byte in text.utf8 {
            if isKept(byte) {
                put(byte: byte)
            } else {
                put(byte: UInt8(ascii: "%"))
                put(digit: byte >> 4)
                put(digit: byte & 15)
            }
        }
    }

    mutating func put(number: UInt64) {
        if number >= 10 { put(number: number / 10) }
        put(digit: UInt8(number % 10))
    }

    private mutating func put(digit: UInt8) {
        put(byte: digit < 10 ? UInt8(ascii: "0") + digit : UInt8(ascii: "A") + digit - 10)
    }
}

/// Collects text for a string.
struct StringSink: TextSink {
    private var bytes: [UInt8] = []

    static func text(_ write: (inout StringSink) -> Void) -> String {
        var sink = StringSink()
        write(&sink)
        return String(decoding: sink.bytes, as: UTF8.self)
    }

    mutating func put(byte: UInt8) { bytes.append(byte) }
}
