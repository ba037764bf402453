/// The documents of a file, which is YAML, JSON, or several of either.
public enum Documents {
    /// One document in JSON.
    struct Document {
        var json: [UInt8]
        /// The line on which it begins, from 1.
        var line: Int
    }

    /// Why a file cannot be split into documents.
    public struct Failure: Error, Equatable, CustomStringConvertible {
        public let description: String
        /// The description without a position.
        public let problem: String
        /// The line to correct, from 1.
        public let line: Int

        init(_ problem: String, line: Int = 1, place: String? = nil) {
            description = place.map { "\($0): \(problem)" } ?? problem
            self.problem = problem
            self.line = line
        }

        /// - Parameter firstLine: Of the document, for an error that has no line.
        init(_ error: YAMLError, firstLine: Int = 1) {
            description = error.description
            problem = "yaml: \(error.problem)"
            line = error.sourceLine > 0 ? error.sourceLine : firstLine
        }
    }

    /// The largest file, in bytes: many objects of the largest size.
    public static let fileBytesMax = 256 * 1024 * 1024

    /// Reads the JSON documents that a file begins with.
    ///
    /// - Returns: The offset from which the file is YAML, and why that part is not JSON if the file begins like JSON.
    static func readLeadingJSON(
        _ bytes: [UInt8], linesBefore: Int = 0, into documents: inout [Document]
    ) throws(Failure) -> (rest: Int, problem: Failure?) {
        guard bytes.first(where: { !isSpace($0) }) == UInt8(ascii: "{") else { return (0, nil) }
        var rest = 0
        guard let problem = readJSON(bytes, linesBefore, into: &documents, end: &rest) else {
            return (bytes.count, nil)
        }
        guard documents.count <= 1 else { throw problem }
        // YAML continues on the next line, which may be `---`.
        while rest < bytes.count, isSpace(bytes[rest]) {
            rest += 1
            if bytes[rest - 1] == 0x0a { break }
        }
        return (rest, problem)
    }

    /// The text of a file in UTF-8, without its byte-order mark.
    public static func utf8(_ file: [UInt8]) -> [UInt8] {
        if file.starts(with: [0xef, 0xbb, 0xbf]) { return Array(file.dropFirst(3)) }
        let isLittleEndian = file.starts(with: [0xff, 0xfe])
        guard isLittleEndian || file.starts(with: [0xfe, 0xff]) else { return file }
        var units: [UInt16] = []
        units.reserveCapacity(file.count / 2)
        for index in stride(from: 2, to: file.count - 1, by: 2) {
            let (first, second) = (UInt16(file[index]), UInt16(file[index + 1]))
            units.append(isLittleEndian ? second << 8 | first : first << 8 | second)
        }
        return Array(String(decoding: units, as: UTF16.self).utf8)
    }

    /// Reads documents, and moves `end` past each, until the file ends or is no longer JSON.
    private static func readJSON(
        _ bytes: [UInt8], _ linesBefore: Int, into documents: inout [Document], end: inout Int
    ) -> Failure? {
        do {
            try bytes.withCursor { (cursor) throws(JSONError) in
                var syntax = JSONSyntax(cursor)
                syntax.skipSpace()
                var line = linesBefore + 1
                var counted = 0
                while !syntax.cursor.isAtEnd {
                    let start = syntax.cursor.position
                    try syntax.skipValue()
                    end = syntax.cursor.position
                    line += cursor.lines(counted..<start)
                    counted = start
                    documents.append(Document(json: cursor.array(start..<end), line: line))
                    syntax.skipSpace()
                }
            }
            return nil
        } catch {
            let line = linesBefore + bytes.prefix(error.offset).count { $0 == 0x0a } + 1
            return Failure("\(error)", line: line, place: place(of: error.offset, in: bytes, linesBefore: linesBefore))
        }
    }

    private static func isSpace(_ byte: UInt8) -> Bool {
        byte == 0x20 || byte == 0x0a || byte == 0x0d || byte == 0x09
    }

    /// `line 3, column 14`, both from 1, columns in bytes.
    public static func place(of offset: Int, in bytes: [UInt8], linesBefore: Int = 0) -> String {
        let before = bytes.prefix(offset)
        let line = linesBefore + before.count { $0 == 0x0a } + 1
        let column = offset - (before.lastIndex(of: 0x0a).map { $0 + 1 } ?? 0) + 1
        return "line \(line), column \(column)"
    }
}

extension ByteCursor {
    /// Line ends in a range.
    func lines(_ range: Range<Int>) -> Int {
        range.count { self[$0] == 0x0a }
    }
}
