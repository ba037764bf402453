/// Writes a JSON object member by member, as one line of valid UTF-8. Names that are literals are not escaped.
package struct JSONLine: ~Copyable {
    private var writer: ByteWriter

    package init(capacity: Int) {
        writer = ByteWriter(capacity: capacity)
        writer.append(UInt8(ascii: "{"))
    }

    /// Closes the object and returns its bytes.
    package mutating func finish(endsLine: Bool) -> [UInt8] {
        writer.append(UInt8(ascii: "}"))
        if endsLine { writer.append(UInt8(ascii: "\n")) }
        return writer.array()
    }

    package mutating func add(_ name: StaticString, _ text: String) {
        begin(name)
        writer.appendJSON(text)
    }

    package mutating func add(_ name: StaticString, unlessEmpty text: String) {
        if !text.isEmpty { add(name, text) }
    }

    package mutating func add(_ name: StaticString, value: Value) {
        begin(name)
        JSONWriter.write(value, into: &writer)
    }

    package mutating func add(_ name: StaticString, microTime time: Timestamp) {
        begin(name)
        writer.append(json: time, micro: true)
    }

    package mutating func add(_ name: String, list texts: [String]) {
        separate()
        writer.appendJSON(name)
        writer.append(UInt8(ascii: ":"))
        writer.append(UInt8(ascii: "["))
        for index in texts.indices {
            if index > 0 { writer.append(UInt8(ascii: ",")) }
            writer.appendJSON(texts[index])
        }
        writer.append(UInt8(ascii: "]"))
    }

    package mutating func add(_ name: StaticString, object addMembers: (inout JSONLine) -> Void) {
        begin(name)
        writer.append(UInt8(ascii: "{"))
        addMembers(&self)
        writer.append(UInt8(ascii: "}"))
    }

    /// Copies JSON. Its raw fields are a client's bytes, so they can have line breaks and invalid UTF-8.
    package mutating func add(_ name: StaticString, json: JSONText) {
        begin(name)
        json.bytes.withCursor { whole in
            var cursor: ByteCursor = whole
            while !cursor.isAtEnd {
                writer.append(whole, cursor.skipPrintableASCII())
                // Valid JSON has other characters only in strings, and control characters only between tokens.
                let start: Int = cursor.position
                while let byte = cursor.next, byte >= 0x80 { cursor.position += 1 }
                writer.appendUnquotedJSON(whole, start..<cursor.position)
                while let byte = cursor.next, byte < 0x20 { cursor.position += 1 }
            }
        }
    }

    private mutating func begin(_ name: StaticString) {
        separate()
        writer.append(UInt8(ascii: "\""))
        writer.append(name)
        writer.append(UInt8(ascii: "\""))
        writer.append(UInt8(ascii: ":"))
    }

    private mutating func separate() {
        if writer.last != UInt8(ascii: "{") { writer.append(UInt8(ascii: ",")) }
    }
}

extension ByteCursor {
    /// Moves past the bytes from 0x20 to 0x7f, and returns their range.
    @inline(__always)
    fileprivate mutating func skipPrintableASCII() -> Range<Int> {
        let start: Int = position
        while remaining >= 8, (nextWord | (nextWord &- 0x2020_2020_2020_2020)) & 0x8080_8080_8080_8080 == 0 {
            position += 8
        }
        while let byte = next, byte >= 0x20, byte < 0x80 { position += 1 }
        return start..<position
    }
}
