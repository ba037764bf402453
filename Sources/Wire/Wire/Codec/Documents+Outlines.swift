extension Documents {
    /// A document whose parts can be located in the file, and converted to JSON one by one.
    public struct Outlined: Sendable {
        public let outline: Outline
        /// Empty for YAML.
        fileprivate let text: [UInt8]
        /// Limits what the aliases in the parts of a document expand to.
        fileprivate var bytesLeft: Int

        public var isJSON: Bool { !text.isEmpty }

        /// Returns the document, or a part of it such as an item of a List, as JSON.
        ///
        /// - Throws: If YAML becomes larger than an object can be, or has a number that JSON lacks.
        public mutating func json(of part: Outline) throws(Failure) -> [UInt8] {
            switch part.source {
            case .json(let range): return Array(text[range])
            case .yaml(let node):
                guard bytesLeft > 0 else {
                    throw Failure("yaml: document contains excessive aliasing", line: part.line)
                }
                var writer = ByteWriter()
                do throws(YAMLError) { try YAMLAsJSON.write(node, into: &writer) } catch {
                    throw Failure(error, firstLine: part.line)
                }
                bytesLeft -= writer.count
                return writer.array()
            }
        }
    }

    /// The factor by which aliases and escapes may enlarge a document that is larger than one object.
    private static let growthMax = 16

    /// Splits a file as ``split(_:)`` does, with these differences: an invalid document does not hide the others, a
    /// document may be larger than one object, and text that kubectl ignores after the end of a document is an error.
    ///
    /// - Parameters:
    ///   - bytes: UTF-8 without a byte-order mark, as ``utf8(_:)`` returns it.
    ///   - linesBefore: If the bytes are a part of a file.
    public static func forEachOutlined(
        in bytes: [UInt8], linesBefore: Int = 0, _ body: (Result<Outlined, Failure>) -> Void
    ) {
        var documents: [Document] = []
        let rest: Int
        var jsonProblem: Failure?
        let parts: [(range: Range<Int>, linesBefore: Int)]
        do throws(Failure) {
            (rest, jsonProblem) = try readLeadingJSON(bytes, linesBefore: linesBefore, into: &documents)
            parts = try yamlParts(of: bytes, from: rest, linesBefore: linesBefore)
        } catch { return body(.failure(error)) }
        for document in documents {
            do throws(JSONError) {
                let outline = try Outline(json: document.json, firstLine: document.line)
                body(.success(Outlined(outline: outline, text: document.json, bytesLeft: 0)))
            } catch { body(.failure(Failure("\(error)", line: document.line))) }
        }
        for part in parts {
            let range = rest + part.range.lowerBound..<rest + part.range.upperBound
            do throws(YAMLError) {
                guard let document = try outlined(bytes, range, linesBefore: part.linesBefore) else { continue }
                body(.success(document))
            } catch {
                // If the text is neither JSON nor YAML, report the error for the format that it begins with.
                let isTemplate = bytes[range].drop { $0 <= 0x20 }.starts(with: "{{".utf8)
                body(.failure((isTemplate ? nil : jsonProblem) ?? Failure(error, firstLine: part.linesBefore + 1)))
            }
            jsonProblem = nil
        }
    }

    private static func yamlParts(
        of bytes: [UInt8], from start: Int, linesBefore: Int
    ) throws(Failure) -> [(range: Range<Int>, linesBefore: Int)] {
        guard start < bytes.count else { return [] }
        let linesBefore = linesBefore + bytes[..<start].count { $0 == 0x0a }
        do throws(YAMLError) {
            return try bytes.withRawSpan { (span) throws(YAMLError) in
                try span.extracting(start..<bytes.count).withCursor { (cursor) throws(YAMLError) in
                    try YAMLAsJSON.parts(of: cursor, linesBefore)
                }
            }
        } catch { throw Failure(error) }
    }

    /// Returns nil for an empty document.
    private static func outlined(_ bytes: [UInt8], _ range: Range<Int>, linesBefore: Int) throws(YAMLError) -> Outlined?
    {
        try bytes.withRawSpan { (span) throws(YAMLError) -> Outlined? in
            var composer = YAMLComposer(span.extracting(range), linesBefore: linesBefore, endsLine: true)
            composer.nodesMax += range.count
            guard let document = try composer.document() else { return nil }
            if let next = try composer.document() {
                throw YAMLError("a document must follow a line with only ---", line: next.line)
            }
            if case .scalar(.null) = document.root.content { return nil }
            return Outlined(
                outline: Outline(document.root, line: document.line), text: [],
                bytesLeft: InputLimits.objectBytesMax + growthMax * range.count)
        }
    }
}
