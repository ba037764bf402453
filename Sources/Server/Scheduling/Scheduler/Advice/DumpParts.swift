/// Finds the objects in a file of YAML or JSON without parsing it. A list of all pods of a cluster is far larger than
/// what the parsers accept as one document.
struct DumpParts {
    /// A document, whose items are cut out if it is a list.
    struct Document {
        /// Offset in the file.
        var start: Int
        /// The document without its items.
        var rest: [UInt8] = []
        /// nil if it is not a list.
        var items: [Range<Int>]?
    }

    private let bytes: [UInt8]
    let isJSON: Bool

    /// - Parameter bytes: UTF-8.
    init(_ bytes: [UInt8]) {
        var bytes: [UInt8] = bytes
        // With 2>&1, kubectl's warnings come first. Spaces keep the line numbers.
        var start: Int = 0
        while bytes[start...].starts(with: "Warning: ".utf8), let end = bytes[start...].firstIndex(of: 0x0a) {
            for index in start..<end { bytes[index] = 0x20 }
            start = end + 1
        }
        self.bytes = bytes
        let first: UInt8? = bytes.first { !$0.isSpace }
        isJSON = first == UInt8(ascii: "{") || first == UInt8(ascii: "[")
    }

    func documents() throws(DumpError) -> [Document] { try isJSON ? jsonDocuments() : yamlDocuments() }

    /// An item as a document of its own.
    func item(_ range: Range<Int>) -> [UInt8] {
        var item = Array(bytes[range])
        if !isJSON, let dash = item.firstIndex(of: UInt8(ascii: "-")) { item[dash] = UInt8(ascii: " ") }
        return item
    }

    func error(at offset: Int, _ problem: String) -> DumpError {
        DumpError(line: bytes.prefix(offset).count { $0 == UInt8(ascii: "\n") } + 1, problem: problem)
    }

    private func has(_ text: String, at offset: Int) -> Bool { bytes[offset...].starts(with: text.utf8) }

    /// The offset after the next line end.
    private func endOfLine(from start: Int) -> Int {
        var index: Int = start
        while index < bytes.count, bytes[index] != 0x0a { index += 1 }
        return min(index + 1, bytes.count)
    }

    private func skippingSpace(_ range: Range<Int>) -> Int {
        var index: Int = range.lowerBound
        while index < range.upperBound, bytes[index].isSpace { index += 1 }
        return index
    }

    // MARK: JSON

    private func jsonDocuments() throws(DumpError) -> [Document] {
        var documents: [Document] = []
        var position: Int = skippingSpace(bytes.indices)
        while position < bytes.count {
            if has("---", at: position) {
                position = endOfLine(from: position)
            } else if has("==== START logs", at: position) {
                // `kubectl cluster-info dump` writes the logs of containers between its lists.
                while position < bytes.count,
                    !bytes[position..<endOfLine(from: position)].contains("==== END logs".utf8)
                {
                    position = endOfLine(from: position)
                }
                position = endOfLine(from: position)
            } else {
                documents.append(try jsonDocument(&position))
            }
            position = skippingSpace(position..<bytes.count)
        }
        return documents
    }

    /// Reads an object or an array of objects, and moves `position` past it.
    private func jsonDocument(_ position: inout Int) throws(DumpError) -> Document {
        var document = Document(start: position)
        if bytes[position] == UInt8(ascii: "[") {
            document.items = try jsonItems(&position)
            document.rest = Array(#"{"kind":"List"}"#.utf8)
            return document
        }
        guard bytes[position] == UInt8(ascii: "{") else { throw error(at: position, "this is not a JSON object") }
        var copied: Int = position
        var key: Int = position
        position += 1
        while position < bytes.count, bytes[position] != UInt8(ascii: "}") {
            if bytes[position] == UInt8(ascii: "["), has(#""items""#, at: key) {
                document.rest += bytes[copied..<position] + "[]".utf8
                document.items = try jsonItems(&position)
                copied = position
                continue
            }
            if bytes[position] == UInt8(ascii: "\"") { key = position }
            position = try endOfToken(at: position)
        }
        guard position < bytes.count else { throw cutOff }
        position += 1
        document.rest += bytes[copied..<position]
        return document
    }

    private func jsonItems(_ position: inout Int) throws(DumpError) -> [Range<Int>] {
        var items: [Range<Int>] = []
        position += 1
        while position < bytes.count, bytes[position] != UInt8(ascii: "]") {
            let start: Int = position
            position = try endOfToken(at: start)
            if !bytes[start].isSpace, bytes[start] != UInt8(ascii: ",") { items.append(start..<position) }
        }
        guard position < bytes.count else { throw cutOff }
        position += 1
        return items
    }

    /// The offset after the string, object or array that begins at `start`, or after the byte there.
    private func endOfToken(at start: Int) throws(DumpError) -> Int {
        var index: Int = start
        var depth: Int = 0
        var isInString = false
        let count: Int = bytes.count
        while index < count {
            let byte: UInt8 = bytes[index]
            index += 1
            if byte == 0x22 {
                isInString.toggle()
            } else if isInString {
                if byte == 0x5c { index += 1 }
            } else if byte == 0x7b || byte == 0x5b {
                depth += 1
            } else if byte == 0x7d || byte == 0x5d {
                depth -= 1
            }
            if depth <= 0, !isInString { return index }
        }
        throw cutOff
    }

    private var cutOff: DumpError { error(at: bytes.count, DumpError.cutOff) }

    // MARK: YAML

    private static let notBlockStyle = "the items of this list do not begin with a dash each"

    /// A document ends at `---`, or where a key repeats because outputs of kubectl were appended to each other.
    private func yamlDocuments() throws(DumpError) -> [Document] {
        var documents: [Document] = []
        var document = Document(start: 0)
        var keys: Set<ArraySlice<UInt8>> = []
        var isInItems = false
        var itemIndent: Int?
        var start: Int = 0
        while start < bytes.count {
            let end: Int = endOfLine(from: start)
            defer { start = end }
            let first: Int = skippingSpace(start..<end)
            let isText: Bool = first < end && bytes[first] != UInt8(ascii: "#")
            let isEntry: Bool =
                isText && bytes[first] == UInt8(ascii: "-") && (first + 1 == end || bytes[first + 1].isSpace)
            if isText, first == start, !isEntry {
                let isSeparator: Bool = has("---", at: start) || has("...", at: start)
                let key: ArraySlice<UInt8> = bytes[start..<end].prefix { $0 != UInt8(ascii: ":") }
                if isSeparator || keys.contains(key) {
                    if !keys.isEmpty { documents.append(document) }
                    document = Document(start: isSeparator ? end : start)
                    keys = []
                }
                isInItems = has("items:", at: start)
                if isInItems { try checkBlockStyle(start..<end) }
                itemIndent = nil
                if !isSeparator { keys.insert(key) }
                if isInItems { document.items = [] } else if !isSeparator { document.rest += bytes[start..<end] }
            } else if isInItems, isEntry, first - start == itemIndent ?? first - start {
                itemIndent = first - start
                document.items?.append(start..<end)
            } else if isInItems, let last = document.items?.popLast() {
                document.items?.append(last.lowerBound..<end)
            } else if isInItems, isText {
                throw error(at: start, Self.notBlockStyle)
            } else {
                if isText, keys.isEmpty { throw error(at: start, "this is not a Kubernetes object") }
                document.rest += bytes[start..<end]
            }
        }
        return keys.isEmpty ? documents : documents + [document]
    }

    /// Throws if the line with the key `items` also has items.
    private func checkBlockStyle(_ line: Range<Int>) throws(DumpError) {
        let value: [UInt8] = bytes[line].dropFirst("items:".count).prefix { $0 != UInt8(ascii: "#") }.filter {
            !$0.isSpace
        }
        guard !["", "[]", "null"].contains(String(decoding: value, as: UTF8.self)) else { return }
        throw error(at: line.lowerBound, Self.notBlockStyle)
    }
}

extension UInt8 {
    fileprivate var isSpace: Bool { self == 0x20 || self == 0x0a || self == 0x0d || self == 0x09 }
}
