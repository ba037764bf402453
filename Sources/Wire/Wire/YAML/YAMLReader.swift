/// A YAML document converted to JSON, which the Kubernetes API reads.
public struct YAMLAsJSON: Sendable {
    /// Keys are sorted, as in the output of sigs.k8s.io/yaml.
    public var json: [UInt8]
    /// The line on which the document begins, from 1.
    public var line: Int
    /// Duplicate keys in a mapping; the last one applies.
    public var repeated: [String]

    /// The strict validation error for duplicate keys.
    public var issue: String? { repeated.isEmpty ? nil : DecodingIssue.duplicateKeys(repeated).text }

    /// Reads the first document; an empty file is `null`.
    ///
    /// - Throws: ``YAMLError`` in kube-apiserver's words.
    public static func first(of bytes: RawSpan) throws(YAMLError) -> YAMLAsJSON { try read(bytes).document }

    /// Like ``first(of:)``, but rejects the spellings that only Kubernetes' parser rejects.
    public static func body(_ bytes: RawSpan) throws(YAMLError) -> YAMLAsJSON {
        let (document, questionMark) = try read(bytes)
        let text: [UInt8] = bytes.withCursor { $0.array(0..<$0.end) }
        if let problem = questionMark ?? YAMLDialect.escapedSlash(in: text[...], linesBefore: 0) { throw problem }
        return document
    }

    private static func read(_ bytes: RawSpan) throws(YAMLError) -> (document: YAMLAsJSON, questionMark: YAMLError?) {
        try check(bytes)
        var composer = YAMLComposer(bytes)
        guard let document = try composer.document() else {
            return (YAMLAsJSON(json: Array("null".utf8), line: 1, repeated: []), nil)
        }
        return (try YAMLAsJSON(document), composer.questionMark)
    }

    /// Reads only the apiVersion, the kind, the name and the namespace of the first document.
    ///
    /// - Complexity: O(`bytes`), whatever its aliases would expand to.
    public static func identity(of bytes: RawSpan) throws(YAMLError) -> YAMLAsJSON {
        try check(bytes)
        var composer = YAMLComposer(bytes)
        composer.entriesLeft = 1024 + 4 * bytes.byteCount
        guard let document = try composer.document() else { return try first(of: bytes) }
        let root: YAMLNode = document.root.keeping([["apiVersion", "kind", "metadata"], ["name", "namespace"]])
        return try YAMLAsJSON(YAMLDocument(root: root, line: document.line, repeated: document.repeated))
    }

    /// Splits at lines that begin with `---`.
    static func parts(of bytes: ByteCursor, _ linesBefore: Int) throws(YAMLError)
        -> [(range: Range<Int>, linesBefore: Int)]
    {
        var parts: [(range: Range<Int>, linesBefore: Int)] = []
        var part = (start: 0, linesBefore: linesBefore)
        var (position, line) = (0, linesBefore)
        while position < bytes.end {
            let start = position
            position = bytes.endOfLine(from: start)
            line += 1
            guard position - start >= 3, bytes.equals(start..<start + 3, "---") else { continue }
            let text = bytes.repairedString(start + 3..<position).drop { $0.isWhitespace }
            guard text.isEmpty || text.first == "#" else {
                let shown = text.prefix { !$0.isNewline }
                throw YAMLError("invalid Yaml document separator: \(shown)", line: line)
            }
            parts.append((part.start..<start, part.linesBefore))
            part = (position, line)
        }
        return parts + [(part.start..<bytes.end, part.linesBefore)]
    }

    private static func check(_ bytes: RawSpan) throws(YAMLError) {
        guard bytes.byteCount <= InputLimits.objectBytesMax else { throw tooBig }
    }

    private static var tooBig: YAMLError {
        YAMLError("the object is larger than \(InputLimits.objectBytesMax) bytes", line: 0)
    }

    private init(_ document: YAMLDocument) throws(YAMLError) {
        var writer = ByteWriter()
        try YAMLAsJSON.write(document.root, into: &writer)
        self.init(json: writer.array(), line: document.line, repeated: document.repeated)
    }

    private init(json: [UInt8], line: Int, repeated: [String]) {
        (self.json, self.line, self.repeated) = (json, line, repeated)
    }

    static func write(_ node: YAMLNode, into writer: inout ByteWriter) throws(YAMLError) {
        guard writer.count <= InputLimits.objectBytesMax else { throw tooBig }
        switch node.content {
        case .scalar(let scalar, _): try write(scalar, into: &writer)
        case .sequence(let elements):
            var separator = UInt8(ascii: "[")
            for element in elements {
                writer.append(separator)
                try write(element, into: &writer)
                separator = UInt8(ascii: ",")
            }
            if elements.isEmpty { writer.append(separator) }
            writer.append(UInt8(ascii: "]"))
        case .mapping(let entries):
            // The sort is stable, so that the last of equal keys stays the last.
            let sorted = node.hasSortedKeys ? entries : entries.sorted { $0.key < $1.key }
            var separator = UInt8(ascii: "{")
            for index in sorted.indices {
                if node.hasRepeatedKeys, index + 1 < sorted.count, sorted[index].key == sorted[index + 1].key {
                    continue
                }
                writer.append(separator)
                writer.appendJSON(sorted[index].key)
                writer.append(UInt8(ascii: ":"))
                try write(sorted[index].value, into: &writer)
                separator = UInt8(ascii: ",")
            }
            if entries.isEmpty { writer.append(separator) }
            writer.append(UInt8(ascii: "}"))
        }
    }

    private static func write(_ scalar: YAMLScalar, into writer: inout ByteWriter)
        throws(YAMLError)
    {
        switch scalar {
        case .null: writer.append("null")
        case .bool(let bool): writer.append(json: bool)
        case .int(let int): writer.append(decimal: int)
        case .unsigned(let int): writer.append(decimal: int)
        case .string(let text): writer.appendJSON(text)
        case .double(let double):
            guard double.isFinite else {
                throw YAMLError("json: unsupported value: \(double)", line: 0)
            }
            writer.append(json: double)
        }
    }
}

extension YAMLNode {
    /// Returns the node with only these keys on each level, and without the elements of sequences.
    fileprivate func keeping(_ levels: ArraySlice<[String]>) -> YAMLNode {
        switch content {
        case .scalar: return self
        case .sequence: return YAMLNode(content: .sequence([]), count: 1, height: 0, line: line)
        case .mapping(let entries):
            let kept: [(key: String, value: YAMLNode)] = (levels.first ?? []).compactMap { key in
                entries.last { $0.key == key }.map { (key, $0.value.keeping(levels.dropFirst())) }
            }
            return YAMLNode(content: .mapping(kept), count: count, height: height, line: line)
        }
    }
}

extension Value {
    /// Reads the first document of YAML into a tree of maps and lists; an empty file is null.
    public init(yaml bytes: [UInt8]) throws(YAMLError) {
        let document = try bytes.withRawSpan { (span) throws(YAMLError) in
            try YAMLAsJSON.first(of: span)
        }
        do {
            try self.init(json: document.json)
        } catch {
            throw YAMLError(error.description, line: 0)
        }
    }
}

extension ByteCursor {
    /// The offset after the next line end, or the end of the input.
    fileprivate func endOfLine(from start: Int) -> Int {
        var index = start
        while index < end, self[index] != 0x0a { index += 1 }
        return min(index + 1, end)
    }
}
