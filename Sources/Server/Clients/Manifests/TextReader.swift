import Wire

/// Parses a file of YAML or JSON one document, or one item of a list, at a time.
struct TextReader {
    private typealias Document = DocumentSplitter.Document
    private typealias Parsed = Result<Documents.Outlined, Documents.Failure>

    private struct List {
        let document: Document
        let type: ObjectIdentity
        let firstLine: Int
        /// Whether it does not say that it is a list of objects, so that its first item decides.
        let isUntyped: Bool
        var index: Int = 0
    }

    /// Of a document that must be parsed as a whole, such as a list whose items share anchors.
    private static let documentBytesMax: Int = 16 << 20
    private static let redacted: StaticString = "***HIDDEN***"
    private static let cutOff: String = "the file ends in the middle of a list, so it is incomplete"

    private let text: [UInt8]
    private let comments: SourceComments
    private var documents: DocumentSplitter
    private var reader: ManifestReader
    private var list: List?
    private var number: Int = 0
    /// The line of an offset, from which later lines are counted.
    private var mark: (offset: Int, line: Int) = (0, 1)

    init(_ file: [UInt8], _ reader: ManifestReader) {
        let bytes = Documents.utf8(file)
        let endsLinesWithReturn = !bytes.has("\n", in: bytes.indices) && bytes.has("\r", in: bytes.indices)
        text = endsLinesWithReturn ? bytes.map { $0 == UInt8(ascii: "\r") ? UInt8(ascii: "\n") : $0 } : bytes
        comments = SourceComments(text)
        documents = DocumentSplitter(text, splitsObjects: reader.purpose == .dump)
        self.reader = reader
    }

    /// Whether the keys of any document are like those of an object. Parses nothing.
    var mayHaveObjects: Bool { documents.contains(where: mayHaveObjects(_:)) }

    private func mayHaveObjects(_ document: Document) -> Bool {
        let first = document.items.first ?? document.range
        guard first.count <= InputLimits.objectBytesMax else { return document.keys.contains(.type) }
        let hasMetadata = document.keys.contains(.metadata) || !document.items.isEmpty
        return document.keys.suggestsObject || hasMetadata && text.has("uid", in: first)
    }

    /// Returns the entries of the next document or item; nil at the end of the file.
    mutating func next() -> [ManifestReader.Entry]? {
        if let list = list.take() {
            readItem(of: list)
        } else if let document = documents.next() {
            read(document)
        } else {
            return nil
        }
        defer { reader.entries = [] }
        return reader.entries
    }

    // MARK: Documents

    private mutating func read(_ document: Document) {
        let firstLine = line(at: document.range.lowerBound)
        number += 1
        // kubectl writes the kind after the items.
        let endsInItems = document.items.last?.upperBound == document.range.upperBound && !document.isArray
        if document.isCutOff || endsInItems && document.keys == [.apiVersion, .items] {
            let lastLine = line(at: document.range.upperBound - 1)
            return reader.fail(origin(lastLine), .syntax(nil), Self.cutOff)
        }
        if let type = type(ofList: document) {
            let isUntyped = type.apiVersion.isEmpty
            readItem(
                of: List(
                    document: document, type: isUntyped ? .anyList : type, firstLine: firstLine, isUntyped: isUntyped))
        } else if document.range.count > InputLimits.objectBytesMax, !mayHaveObjects(document) {
            reader.fail(origin(firstLine), .foreign, ManifestReader.noObject)
        } else if var whole = parseWhole(document, firstLine: firstLine) {
            reader.add(whole.outline, of: &whole, origin(whole.outline.line), list: nil)
        } else if reader.entries.isEmpty {
            number -= 1
        }
        // kubectl would read both as one document, and lose the first.
        if document.isAppended, reader.purpose != .dump, case .success(var first)? = reader.entries.first {
            first.duplicates.append(("apiVersion", firstLine))
            reader.entries[0] = .success(first)
        }
    }

    /// Adds the problems of a document. Returns nil if it is empty or invalid.
    private mutating func parseWhole(_ document: Document, firstLine: Int) -> Documents.Outlined? {
        guard document.range.count <= Self.documentBytesMax else {
            reader.fail(
                origin(firstLine), .syntax(nil),
                "the document is larger than \(Self.documentBytesMax >> 20) MiB, and is not a well-formed list",
                suggestion: "write it as kubectl does, or separate the objects with ---")
            return nil
        }
        var last: Documents.Outlined?
        // JSON that the splitter has not understood may be several documents.
        for result in parse(Array(text[document.range]), firstLine: firstLine) {
            if var earlier = last.take() {
                reader.add(earlier.outline, of: &earlier, origin(earlier.outline.line), list: nil)
                number += 1
            }
            do throws(Documents.Failure) { last = try result.get() } catch { fail(error) }
        }
        return last
    }

    private func parse(_ bytes: [UInt8], firstLine: Int) -> [Parsed] {
        var results: [Parsed] = []
        Documents.forEachOutlined(in: bytes, linesBefore: firstLine - 1) { results.append($0) }
        guard case .failure? = results.last, bytes.has(Self.redacted, in: bytes.indices) else { return results }
        results = []
        Documents.forEachOutlined(in: Self.quotingRedacted(bytes), linesBefore: firstLine - 1) { results.append($0) }
        return results
    }

    /// Troubleshoot redacts text without regard to YAML, in which a value that begins with a star is an alias.
    private static func quotingRedacted(_ yaml: [UInt8]) -> [UInt8] {
        let quote = UInt8(ascii: "'")
        let lines: [[UInt8]] = yaml.split(separator: 0x0a, omittingEmptySubsequences: false).map { slice in
            let line = Array(slice)
            guard let start = line.offset(of: redacted, in: line.indices), !line.contains(quote),
                line.has(": ", at: start - 2) || line.has("- ", at: start - 2)
            else { return line }
            return Array([line[..<start], line[start...].prefix { $0 != 0x0d }, []].joined(separator: [quote]))
        }
        return Array(lines.joined(separator: [0x0a]))
    }

    private mutating func fail(_ failure: Documents.Failure) {
        reader.fail(
            origin(failure.line), .syntax(failure), failure.problem, suggestion: comments.advice(about: failure))
    }

    // MARK: Lists

    /// Returns the apiVersion and the kind, which may be empty, of a document whose items can be read one by one.
    private func type(ofList document: Document) -> ObjectIdentity? {
        guard let first = document.items.first, let last = document.items.last else { return nil }
        guard !document.isArray else { return ObjectIdentity(apiVersion: "", kind: "") }
        let before = text[document.range.lowerBound..<first.lowerBound]
        let after = text[last.upperBound..<document.range.upperBound]
        guard before.count + after.count <= InputLimits.objectBytesMax,
            case .success(let rest)? = parse(Array(before) + after, firstLine: 1).first,
            rest.outline["items"]?.text == nil
        else { return nil }
        let type = ObjectIdentity(
            apiVersion: rest.outline["apiVersion"]?.text ?? "", kind: rest.outline["kind"]?.text ?? "")
        guard type.kind.hasSuffix("List") else { return type.apiVersion.isEmpty ? type : nil }
        let isTooLargeForOne = document.range.count > InputLimits.objectBytesMax
        return !type.apiVersion.isEmpty && (reader.isExpanded(type) || isTooLargeForOne) ? type : nil
    }

    private mutating func readItem(of list: List) {
        let range = list.document.items[list.index]
        let firstLine = line(at: range.lowerBound)
        var origin = origin(firstLine)
        origin.item = list.index + 1
        var bytes = Array(text[range])
        if !list.document.isJSON, let dash = bytes.firstIndex(of: UInt8(ascii: "-")) { bytes[dash] = 0x20 }
        if reader.purpose == .dump, list.document.isJSON, let item = Self.withoutOutline(bytes, in: list.type, origin) {
            reader.entries.append(.success(item))
        } else {
            let results = parse(bytes, firstLine: firstLine)
            switch results.last {
            case .success(var item)? where results.count == 1:
                reader.add(item.outline, of: &item, origin, list: list.type)
            case .failure(let failure)? where list.document.isJSON || list.document.range.count > Self.documentBytesMax:
                fail(failure)
            default: return readRest(of: list)
            }
        }
        if list.isUntyped, list.index == 0, case .failure(let problem)? = reader.entries.first,
            case .foreign = problem.cause
        {
            return
        }
        guard list.index + 1 < list.document.items.count else { return }
        self.list = list
        self.list?.index += 1
    }

    /// Items that refer to each other's anchors can only be parsed together.
    private mutating func readRest(of list: List) {
        guard var whole = parseWhole(list.document, firstLine: list.firstLine) else { return }
        let items = (whole.outline["items"] ?? whole.outline).elements
        reader.addItems(items, from: list.index, of: list.type, &whole, origin(whole.outline.line))
    }

    /// An outline takes longer than decoding the object. Returns nil for an unusual item, which needs one.
    private static func withoutOutline(_ json: [UInt8], in list: ObjectIdentity, _ origin: Manifest.Origin) -> Manifest?
    {
        guard let header = try? json.withRawSpan({ (span) throws(JSONError) in try JSONHeader(span) }) else {
            return nil
        }
        var identity = ObjectIdentity(apiVersion: header.apiVersion, kind: header.kind)
        if header.apiVersion.isEmpty, header.kind.isEmpty,
            let type = Schema.kind(list.apiVersion, String(list.kind.dropLast("List".count)))
        {
            identity = ObjectIdentity(apiVersion: type.apiVersion, kind: type.kind)
        }
        guard !identity.apiVersion.isEmpty, !identity.kind.isEmpty, !identity.kind.hasSuffix("List") else { return nil }
        return Manifest(origin: origin, identity: identity, bytes: json)
    }

    // MARK: Lines

    /// Offsets must not decrease from call to call.
    private mutating func line(at offset: Int) -> Int {
        while let lineFeed = text.offset(of: 0x0a, in: mark.offset..<offset) { mark = (lineFeed + 1, mark.line + 1) }
        mark.offset = offset
        return mark.line
    }

    private func origin(_ line: Int) -> Manifest.Origin {
        var origin = Manifest.Origin(file: reader.file, line: line)
        origin.number = number
        origin.template = comments.template(at: line)
        return origin
    }
}
