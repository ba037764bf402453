extension ByteWriter {
    /// Writes valid JSON with an indentation of two spaces, for `?pretty=true`. Omits existing white space.
    ///
    /// Past ``InputLimits/indentationBytesMax(forJSON:)``, the rest is on one line.
    public mutating func append(indented json: RawSpan) {
        var depth = 0
        append(indented: json, depth: &depth)
    }

    /// Writes a part of such JSON, which ends after a value or a separator.
    ///
    /// - Parameter depth: The number of open lists and maps: 0 before the first part.
    public mutating func append(indented json: RawSpan, depth: inout Int) {
        json.withCursor { appendIndented($0, &depth) }
    }

    private mutating func appendIndented(_ cursor: ByteCursor, _ depth: inout Int) {
        var index = 0
        var bytesLeft = InputLimits.indentationBytesMax(forJSON: cursor.end)
        while index < cursor.end {
            let byte = cursor[index]
            index += 1
            switch byte {
            case UInt8(ascii: "\""):
                let end = endOfString(cursor, index)
                append(cursor, index - 1..<end)
                index = end
            case UInt8(ascii: "{"), UInt8(ascii: "["):
                append(byte)
                let isEmpty = index < cursor.end && cursor[index] == byte + 2
                if isEmpty {
                    append(byte + 2)
                    index += 1
                } else {
                    depth += 1
                    appendLine(depth, &bytesLeft)
                }
            case UInt8(ascii: "}"), UInt8(ascii: "]"):
                depth = max(0, depth - 1)
                appendLine(depth, &bytesLeft)
                append(byte)
            case UInt8(ascii: ","):
                append(byte)
                appendLine(depth, &bytesLeft)
            case UInt8(ascii: ":"): append(": ")
            case 0x20, 0x0a, 0x0d, 0x09: continue
            default: append(byte)
            }
        }
    }

    /// The offset after the quote that ends the string whose text begins at `start`.
    private func endOfString(_ cursor: ByteCursor, _ start: Int) -> Int {
        var index = start
        while index < cursor.end {
            switch cursor[index] {
            case UInt8(ascii: "\\"): index += 2
            case UInt8(ascii: "\""): return index + 1
            default: index += 1
            }
        }
        return cursor.end
    }

    private mutating func appendLine(_ depth: Int, _ bytesLeft: inout Int) {
        guard bytesLeft > 0 else { return }
        bytesLeft -= 2 * depth
        append(UInt8(ascii: "\n"))
        for _ in 0..<depth { append("  ") }
    }
}
