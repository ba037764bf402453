extension Documents {
    /// A document whose parts can be located in the file, and converted to JSON one by one.
    public struct Outlined: Sendable {
        public let outline: Outline
        /// Empty for YAML.
        fileprivate let text: [UInt8]
        /// Limits what the aliases in the parts of a document expand to.
        fileprivate var bytesLeft: Int
        /// Why kubectl rejects the document, although it is valid YAML.
        public var kubectlProblem: Failure?
        /// Text after the end of the document, which Kubernetes ignores.
        var remainder: Failure?

        public var isJSON: Bool { !text.isEmpty }

        /// Returns the document, or a part of it such as an item of a List, as JSON.
        ///
        /// - Throws: If YAML becomes larger than an object can be, or has a number that JSON lacks.
        public mutating func json(of part: Outline) throws(Failure) -> [UInt8] {
            switch part.source {
            case .json(_, let range, _): return Array(text[range])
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

    /// Splits a file as kubectl does, with these differences: an invalid document does not hide the others, a
    /// document may be larger than one object, and text that kubectl ignores after the end of a document is an error.
    ///
    /// Text that begins with `{` is read as JSON documents, with optional white space between them. If the first or
    /// second document is not valid JSON, the rest is read as YAML, which allows a comma before a bracket and `---`
    /// between documents.
    ///
    /// - Parameters:
    ///   - bytes: UTF-8 without a byte-order mark, as ``utf8(_:)`` returns it.
    ///   - linesBefore: If the bytes are a part of a file.
    public static func forEachOutlined(
        in bytes: [UInt8], linesBefore: Int = 0, _ body: (Result<Outlined, Failure>) -> Void
    ) {
        forEachPart(of: bytes, linesBefore: linesBefore) { result in
            body(result.flatMap { document in document.remainder.map(Result.failure) ?? .success(document) })
        }
    }

    /// Returns the document that Kubernetes' components read from a configuration file; nil if it has none.
    static func firstOutlined(in bytes: [UInt8]) throws(Failure) -> Outlined? {
        var documents: [Document] = []
        guard (try? readLeadingJSON(bytes, into: &documents))?.rest == bytes.count, let first = documents.first else {
            do throws(YAMLError) { return try outlined(bytes, bytes.indices, linesBefore: 0) } catch {
                throw Failure(error)
            }
        }
        var document: Outlined = try outlined(first)
        document.remainder = documents.dropFirst().first.map { Failure(unseparated, line: $0.line) }
        return document
    }

    static func forEachPart(of bytes: [UInt8], linesBefore: Int, _ body: (Result<Outlined, Failure>) -> Void) {
        var documents: [Document] = []
        let rest: Int
        var jsonProblem: Failure?
        let parts: [(range: Range<Int>, linesBefore: Int)]
        do throws(Failure) {
            (rest, jsonProblem) = try readLeadingJSON(bytes, linesBefore: linesBefore, into: &documents)
            parts = try yamlParts(of: bytes, from: rest, linesBefore: linesBefore)
        } catch { return body(.failure(error)) }
        for document in documents { body(Result { () throws(Failure) in try outlined(document) }) }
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

    private static let unseparated: String = "a document must follow a line with only ---"

    private static func outlined(_ document: Document) throws(Failure) -> Outlined {
        do throws(JSONError) {
            let outline = try Outline(json: document.json, firstLine: document.line)
            return Outlined(outline: outline, text: document.json, bytesLeft: 0)
        } catch { throw Failure("\(error)", line: document.line) }
    }

    /// Returns the first document; nil if there is nothing but empty ones.
    private static func outlined(_ bytes: [UInt8], _ range: Range<Int>, linesBefore: Int) throws(YAMLError) -> Outlined?
    {
        try bytes.withRawSpan { (span) throws(YAMLError) -> Outlined? in
            var composer = YAMLComposer(span.extracting(range), linesBefore: linesBefore, endsLine: true)
            composer.nodesMax += range.count
            guard let document = try composer.document() else { return nil }
            var dialect: YAMLError? = composer.questionMark
            if dialect == nil, composer.hasQuotedSlash {
                dialect = YAMLDialect.escapedSlash(in: bytes[range], linesBefore: linesBefore)
            }
            let remainder: Failure? = remainder(of: &composer).map { Failure($0, firstLine: linesBefore + 1) }
            if case .scalar(.null, _) = document.root.content, remainder == nil { return nil }
            return Outlined(
                outline: Outline(document.root, line: document.line), text: [],
                bytesLeft: InputLimits.objectBytesMax + growthMax * range.count,
                kubectlProblem: dialect.map { Failure($0.problem, line: $0.line) }, remainder: remainder)
        }
    }

    private static func remainder(of composer: inout YAMLComposer) -> YAMLError? {
        do throws(YAMLError) {
            while let next = try composer.document() {
                if case .scalar(.null, _) = next.root.content { continue }
                return YAMLError(unseparated, line: next.line)
            }
            return nil
        } catch { return error }
    }
}
