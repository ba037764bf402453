/// Finds the documents in a file of YAML or JSON, and the items of its lists, without parsing them.
///
/// A parsed document takes about 40 times its size, and a list of all pods can have gigabytes. The splitter reports no
/// errors: what it does not understand stays one document, for the parser to judge.
struct DocumentSplitter: Sequence, IteratorProtocol {
    struct Document {
        /// Includes the separator and the comments before a YAML document.
        var range: Range<Int>
        var isJSON: Bool
        /// The keys at its top. For an array, those in its first element.
        var keys: TopKeys = []
        /// The elements of `items`, or of an array, with their dashes. Empty unless the first one has `metadata`.
        var items: [Range<Int>] = []
        var isArray: Bool = false
        /// Whether the file ends within a JSON list.
        var isCutOff: Bool = false
        /// Whether it follows another YAML document without a separator.
        var isAppended: Bool = false
    }

    let bytes: [UInt8]
    /// Whether a repeated key begins a new document also after a single object, and not only after a list.
    private let splitsObjects: Bool
    private var position: Int = 0
    private var isAfterYAML: Bool = false

    /// - Parameter bytes: UTF-8.
    init(_ bytes: [UInt8], splitsObjects: Bool) {
        self.bytes = bytes
        self.splitsObjects = splitsObjects
    }

    mutating func next() -> Document? {
        var start = position
        var isAppended = isAfterYAML
        while position < bytes.count {
            let first = bytes.skippingSpace(position..<bytes.count)
            guard first < bytes.count else { break }
            if let lineFeed = bytes[position..<first].lastIndex(of: 0x0a) { position = lineFeed + 1 }
            if bytes[first] == UInt8(ascii: "#") {
                position = bytes.endOfLine(from: first)
            } else if isSeparator(at: position) {
                start = position
                position = bytes.endOfLine(from: position)
                isAppended = false
            } else if let end = endOfRemark(at: position) {
                start = end
                position = end
            } else {
                var document = jsonDocument(at: first) ?? yamlDocument(from: start, firstByte: first)
                document.isAppended = isAppended
                position = document.range.upperBound
                isAfterYAML = !document.isJSON
                return document
            }
        }
        return nil
    }

    private func isSeparator(at start: Int) -> Bool {
        guard bytes.has("---", at: start) else { return false }
        let end = bytes.endOfLine(from: start)
        let rest = bytes.skippingSpace(start + 3..<end)
        return rest == end || bytes[rest] == UInt8(ascii: "#")
    }

    /// Skips what kubectl writes between objects: with `2>&1` its warnings, and in `cluster-info dump` the logs.
    private func endOfRemark(at start: Int) -> Int? {
        if bytes.has("==== START logs", at: start) {
            return bytes.offset(of: "==== END logs", in: start..<bytes.count).map(bytes.endOfLine) ?? bytes.count
        }
        let isRemark = bytes.has("Warning: ", at: start) || bytes.has("Cluster info dumped to", at: start)
        return isRemark ? bytes.endOfLine(from: start) : nil
    }

    // MARK: YAML

    /// Reads the lines from ``position`` up to a separator, or up to the next output of kubectl that was appended.
    private func yamlDocument(from start: Int, firstByte: Int) -> Document {
        var block = Block(indent: firstByte - position)
        // Also JSON after a comment or a Markdown fence, which is an error to report and not a file to skip.
        let isFlow = "{[/`".utf8.contains(bytes[firstByte])
        var line = position
        while line < bytes.count {
            let end = bytes.endOfLine(from: line)
            let first = bytes.skippingSpace(line..<end)
            if first < end, bytes[first] != UInt8(ascii: "#") {
                let isEntry = bytes[first] == UInt8(ascii: "-") && (first + 1 == end || bytes[first + 1].isSpace)
                let key = !isEntry && first - line <= block.indent ? TopKeys(at: first, in: bytes) : []
                if first == line, line > position, !isEntry {
                    let mayEnd = !isFlow && (splitsObjects || block.keys.isSuperset(of: [.items, .kind]))
                    if bytes.has("---", at: line) { break }
                    if mayEnd, !block.keys.isDisjoint(with: key) || endOfRemark(at: line) != nil { break }
                }
                block.add(line: line, indent: first - line, key: key, isEntry: isEntry, of: bytes)
            }
            line = end
        }
        block.endItem(at: line, of: bytes)
        var document = Document(range: start..<line, isJSON: false, keys: block.keys, isArray: block.isArray)
        if block.canBeCut, !isFlow { document.items = block.items }
        if block.isArray, let item = document.items.first { document.keys = TopKeys(anywhereIn: item, of: bytes) }
        if isFlow, case let words = TopKeys(anywhereIn: document.range, of: bytes), words.contains(.type) {
            document.keys = words
        }
        return document
    }

    /// The top of a YAML document in block style, line by line.
    private struct Block {
        let indent: Int
        var keys: TopKeys = []
        var items: [Range<Int>] = []
        var isArray: Bool = false
        var canBeCut: Bool = true
        var isAtStart: Bool = true
        var isInItems: Bool = false
        var item: (start: Int, indent: Int)?

        /// - Parameter isEntry: Whether the line begins with the dash of a sequence.
        mutating func add(line: Int, indent: Int, key: TopKeys, isEntry: Bool, of bytes: [UInt8]) {
            if isAtStart, isEntry {
                isArray = true
                isInItems = true
            }
            isAtStart = false
            if indent <= self.indent, !isEntry {
                endItem(at: line, of: bytes)
                if isArray || !keys.isDisjoint(with: key) { canBeCut = false }
                keys.formUnion(key)
                isInItems = key == .items
            } else if isInItems, isEntry, indent == item?.indent ?? indent {
                endItem(at: line, of: bytes)
                item = (line, indent)
            } else if isInItems, indent <= item?.indent ?? indent {
                canBeCut = false
            }
        }

        mutating func endItem(at end: Int, of bytes: [UInt8]) {
            guard let start = item.take()?.start, canBeCut else { return }
            if items.isEmpty, !bytes.has("metadata", in: start..<end) { canBeCut = false }
            items.append(start..<end)
        }
    }
}
