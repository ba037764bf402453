extension ByteWriter {
    /// Converts JSON that this program wrote to YAML, with sorted keys and a final line end.
    public mutating func append(yaml json: RawSpan) throws(JSONError) {
        YAMLWriter.write(try Value(written: json, quotesHugeNumbers: true), jsonBytes: json.byteCount, into: &self)
    }
}

/// Writes free-form values as YAML, like kubectl: sorted keys, quotes only around text that would be read as another
/// type, and blocks for text of several lines.
enum YAMLWriter {
    static func write(_ value: Value, jsonBytes: Int = 0, into writer: inout ByteWriter) {
        let bytesMax = InputLimits.indentationBytesMax(forJSON: jsonBytes)
        var emitter = YAMLEmitter(isCompact: indentationBytes(of: value, at: 0) > bytesMax)
        emitter.beginDocument()
        emit(value, &emitter)
        emitter.endDocument()
        emitter.appendOutput(to: &writer)
    }

    /// Estimates the indentation of the block style, for a value that begins in `column`.
    private static func indentationBytes(of value: Value, at column: Int) -> Int {
        switch value {
        case .string(let text):
            // Text is folded at column 80. Close to it, each word gets a line.
            let foldsWords = column > 60
            let breakCount = text.unicodeScalars.count {
                $0 == "\n" || $0 == "\u{2028}" || $0 == "\u{2029}" || (foldsWords && $0 == " ")
            }
            return column * breakCount
        case .list(let list): return list.reduce(0) { $0 + column + indentationBytes(of: $1, at: column + 2) }
        case .map(let map):
            return map.entries.reduce(0) { sum, entry in
                let ofKey = column + indentationBytes(of: .string(entry.key), at: column + 2)
                return sum + ofKey + indentationBytes(of: entry.value, at: column + 2)
            }
        default: return 0
        }
    }

    private static func emit(_ value: Value, _ emitter: inout YAMLEmitter) {
        switch value {
        case .null: emitter.scalar("null", .plain)
        case .bool(let bool): emitter.scalar(bool ? "true" : "false", .plain)
        case .int(let int): emitter.scalar("\(int)", .plain)
        case .double(let double): emitter.scalar(YAMLWriter.text(double), .plain)
        case .string(let decoded):
            let text: String = decoded.restoredBytes.map { String(decoding: $0, as: UTF8.self) } ?? decoded
            emitter.scalar(text, emitter.isCompact ? .doubleQuoted : style(of: text))
        case .list(let list):
            emitter.beginSequence()
            for element in list { emit(element, &emitter) }
            emitter.endSequence()
        case .map(let map):
            emitter.beginMapping()
            let entries = map.entries.map { (key: Array($0.key.unicodeScalars), entry: $0) }
            for (_, entry) in entries.sorted(by: { naturallyPrecedes($0.key, $1.key) }) {
                emit(.string(entry.key), &emitter)
                emit(entry.value, &emitter)
            }
            emitter.endMapping()
        case .bytes, .timestamp, .message:
            preconditionFailure("free-form values have none of these")
        }
    }

    private static func style(of text: String) -> YAMLEmitter.Style {
        if text.utf8.contains(0x0a) { return .literal }
        guard case .string = YAMLScalar(plain: text), text != "<<", !isBase60(text),
            !YAMLScalar.isTimestamp(text)
        else { return .doubleQuoted }
        return .plain
    }

    /// `1:30`, which YAML 1.1 reads as 90: `[-+]?[0-9][0-9_]*(:[0-5]?[0-9])+(\.[0-9_]*)?`.
    private static func isBase60(_ text: String) -> Bool {
        var rest = text.unicodeScalars[...]
        if rest.first == "-" || rest.first == "+" { rest = rest.dropFirst() }
        guard rest.first.map(isDigit) == true else { return false }
        rest = rest.drop { isDigit($0) || $0 == "_" }
        guard rest.first == ":" else { return false }
        while rest.first == ":" {
            let digits = rest.dropFirst().prefix(while: isDigit)
            guard let first = digits.first, digits.count <= (first <= "5" ? 2 : 1) else { return false }
            rest = rest[digits.endIndex...]
        }
        return rest.isEmpty || (rest.first == "." && rest.dropFirst().allSatisfy { isDigit($0) || $0 == "_" })
    }

    /// Whole numbers of up to 64 bits have no exponent.
    private static func text(_ double: Double) -> String {
        UInt64(exactly: double).map { "\($0)" } ?? GoNumber.yaml(double)
    }

    /// The order of keys in go-yaml: numbers within names are compared by value, letters come last.
    private static func naturallyPrecedes(_ x: [UnicodeScalar], _ y: [UnicodeScalar]) -> Bool {
        var isInDigits = false
        for index in 0..<min(x.count, y.count) {
            let (c, d) = (x[index], y[index])
            if c == d {
                isInDigits = isDigit(c)
                continue
            }
            let (isLetterC, isLetterD) = (c.properties.isAlphabetic, d.properties.isAlphabetic)
            if isLetterC && isLetterD { return c < d }
            if isLetterC || isLetterD { return isInDigits ? isLetterC : isLetterD }
            return numbersPrecede(x, y, index) ?? (c < d)
        }
        return x.count < y.count
    }

    /// Compares the numbers at an index; nil unless both sides have one.
    private static func numbersPrecede(_ x: [UnicodeScalar], _ y: [UnicodeScalar], _ index: Int)
        -> Bool?
    {
        var (i, j) = (index, index)
        if x[index].value == 0x30 || y[index].value == 0x30 {
            var before = index - 1
            while before >= 0, isDigit(x[before]) {
                if x[before].value != 0x30 { return nil }
                before -= 1
            }
        }
        var (m, n): (UInt64, UInt64) = (0, 0)
        // One key may be compared with all others. No ConfigMap key or label is this long.
        let end = index + 256
        while i < min(x.count, end), isDigit(x[i]) { m = m &* 10 &+ UInt64(x[i].value - 0x30); i += 1 }
        while j < min(y.count, end), isDigit(y[j]) { n = n &* 10 &+ UInt64(y[j].value - 0x30); j += 1 }
        if m != n { return m < n }
        return i != j ? i < j : nil
    }

    private static func isDigit(_ scalar: UnicodeScalar) -> Bool { 0x30...0x39 ~= scalar.value }
}
