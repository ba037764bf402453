/// A character that takes the place of one byte in a `String`, which can hold only UTF-8.
///
/// Kubernetes' protobuf strings can have any bytes. Decoders replace each byte that is not UTF-8 by one of 128 unassigned
/// code points, and encoders put the byte back. Input that has such a code point itself gets stand-ins for its four bytes,
/// so different bytes always give different strings.
enum StandIn {
    private static var range: ClosedRange<UInt32> { 0xddc80...0xddcff }

    /// - Parameter byte: Not ASCII.
    static func utf8(for byte: UInt8) -> [UInt8] { [0xf3, 0x9d, 0xb0 | byte >> 6, 0x80 | byte & 0x3f] }

    static func byte(of scalar: Unicode.Scalar) -> UInt8? {
        range.contains(scalar.value) ? UInt8(truncatingIfNeeded: scalar.value) : nil
    }
}

extension ByteCursor {
    /// The text of a protobuf string, with a ``StandIn`` for each byte that needs one.
    func string(_ range: Range<Int>) -> String { isPlainText(range) ? repairedString(range) : withStandIns(range) }

    /// Bytes of the character at `index` that is not ASCII, or 0 if the byte there needs a ``StandIn``.
    func plainLength(at index: Int, end: Int) -> Int {
        let length: Int = utf8Length(at: index, end: end)
        let isStandIn: Bool =
            length == 4 && self[index] == 0xf3 && self[index + 1] == 0x9d && self[index + 2] & 0xfe == 0xb2
        return isStandIn ? 0 : length
    }

    @inline(never)
    private func withStandIns(_ range: Range<Int>) -> String {
        var text = ByteWriter(capacity: range.count)
        var index: Int = range.lowerBound
        while index < range.upperBound {
            let length: Int = self[index] < 0x80 ? 1 : plainLength(at: index, end: range.upperBound)
            if length == 0 {
                text.append(StandIn.utf8(for: self[index]))
            } else {
                text.append(self, index..<index + length)
            }
            index += max(length, 1)
        }
        return text.text
    }
}

extension String {
    /// The bytes that a decoded text came from.
    public var wireBytes: [UInt8] { restoredBytes ?? Array(utf8) }

    /// The number of ``wireBytes``, which is the length of a string in Kubernetes.
    public var wireCount: Int { restoredBytes?.count ?? utf8.count }

    /// ``wireBytes``, or nil if the text has no ``StandIn``.
    @inline(__always)
    var restoredBytes: [UInt8]? { isPlain ? nil : replacingStandIns() }

    /// For a text of JSON or YAML, the string that the same bytes give in protobuf.
    @inline(__always)
    var withStandIns: String { isPlain ? self : withBytes { $0.cursor.string($0.indices) } }

    @inline(__always)
    private var isPlain: Bool { utf8Span.isKnownASCII || withBytes { $0.cursor.isPlainText($0.indices) } }

    @inline(never)
    private func replacingStandIns() -> [UInt8] {
        var bytes: [UInt8] = []
        for scalar in unicodeScalars {
            if let byte = StandIn.byte(of: scalar) { bytes.append(byte) } else { bytes += scalar.utf8 }
        }
        return bytes
    }
}
