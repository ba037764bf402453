internal import RegularExpressions
internal import Wire

extension Library {
    static let strings = Library(
        signatures: """
            .contains(string, string) bool
            .endsWith(string, string) bool
            .startsWith(string, string) bool
            .matches(string, string) bool
            matches(string, string) bool
            .find(string, string) string
            .findAll(string, string) list(string)
            .findAll(string, string, int) list(string)
            .charAt(string, int) string
            .indexOf(string, string) int
            .indexOf(string, string, int) int
            .lastIndexOf(string, string) int
            .lastIndexOf(string, string, int) int
            .lowerAscii(string) string
            .upperAscii(string) string
            .replace(string, string, string) string
            .replace(string, string, string, int) string
            .split(string, string) list(string)
            .split(string, string, int) list(string)
            .substring(string, int) string
            .substring(string, int, int) string
            .trim(string) string
            .join(list(string)) string
            .join(list(string), string) string
            .format(string, list(dyn)) string
            strings.quote(string) string
            jsonpatch.escapeKey(string) string
            """,
        functions: [
            "contains": { (a) throws(EvaluationError) in .bool(try text(a[0]).holds(try text(a[1]))) },
            "endsWith": { (a) throws(EvaluationError) in
                .bool(try text(a[0]).utf8.reversed().starts(with: text(a[1]).utf8.reversed()))
            },
            "startsWith": { (a) throws(EvaluationError) in .bool(try text(a[0]).utf8.starts(with: text(a[1]).utf8)) },
            "matches": { (a) throws(EvaluationError) in try search("matches", for: expression(a[1]), a) },
            "find": { (a) throws(EvaluationError) in try search("find", for: expression(a[1]), a) },
            "findAll": { (a) throws(EvaluationError) in try search("findAll", for: expression(a[1]), a) },
            "charAt": { (a) throws(EvaluationError) in
                let scalars = Array(try text(a[0]).unicodeScalars)
                let index = try number(a[1])
                if index == scalars.count { return .string("") }
                guard scalars.indices.contains(index) else { throw EvaluationError("index out of range: \(index)") }
                return .string(String(scalars[index]))
            },
            "indexOf": indexOf, "lastIndexOf": lastIndexOf,
            "lowerAscii": { (a) throws(EvaluationError) in .string(try mapped(a[0], 0x41...0x5A)) },
            "upperAscii": { (a) throws(EvaluationError) in .string(try mapped(a[0], 0x61...0x7A)) },
            "replace": replace, "split": split, "substring": substring, "join": join, "format": format,
            "trim": { (a) throws(EvaluationError) in
                let scalars = try text(a[0]).unicodeScalars.drop(while: \.properties.isWhitespace)
                guard let last = scalars.lastIndex(where: { !$0.properties.isWhitespace }) else { return .string("") }
                return .string(String(scalars[...last]))
            },
            "jsonpatch.escapeKey": { (a) throws(EvaluationError) in
                .string(try text(a[0]).replacing("~", with: "~0").replacing("/", with: "~1"))
            },
            "strings.quote": { (a) throws(EvaluationError) in
                var quoted: [Unicode.Scalar] = ["\""]
                for scalar in try scalars(a[0]) {
                    if escapes[scalar] != nil { quoted.append("\\") }
                    quoted.append(escapes[scalar] ?? scalar)
                }
                return .string(string(quoted) + "\"")
            },
        ])

    /// What `strings.quote` escapes. Unlike Go's `%q`, it keeps all other characters.
    private static let escapes: [Unicode.Scalar: Unicode.Scalar] = [
        "\u{7}": "a", "\u{8}": "b", "\u{c}": "f", "\n": "n", "\r": "r", "\t": "t", "\u{b}": "v", "\\": "\\", "\"": "\"",
    ]

    // MARK: Regular expressions

    private static func search(
        _ name: String, for pattern: RegularExpression, _ a: [CELValue]
    ) throws(EvaluationError) -> CELValue {
        if name == "matches" { return .bool(pattern.matches(try text(a[0]))) }
        if name == "find" { return .string(pattern.firstMatch(in: try text(a[0])) ?? "") }
        let countMax = a.count > 2 ? try number(a[2]) : -1
        let found = pattern.allMatches(in: try text(a[0]), countMax: countMax < 0 ? .max : countMax)
        return .list(CELList(found.map(CELValue.string)))
    }

    // MARK: Arguments

    static func text(_ value: CELValue) throws(EvaluationError) -> String {
        guard case .string(let text) = value else { throw .noSuchOverload }
        return text
    }

    static func number(_ value: CELValue) throws(EvaluationError) -> Int {
        guard case .int(let int) = value else { throw .noSuchOverload }
        return Int(int)
    }

    private static func expression(_ value: CELValue) throws(EvaluationError) -> RegularExpression {
        let pattern = try text(value)
        do { return try RegularExpression(pattern) } catch { throw EvaluationError(error.description) }
    }

    private static func scalars(_ value: CELValue) throws(EvaluationError) -> [Unicode.Scalar] {
        Array(try text(value).unicodeScalars)
    }

    private static func string(_ scalars: some Sequence<Unicode.Scalar>) -> String {
        var text = String.UnicodeScalarView()
        text.append(contentsOf: scalars)
        return String(text)
    }

    // MARK: Functions

    /// Changes the case of ASCII letters in a range.
    private static func mapped(_ value: CELValue, _ range: ClosedRange<UInt8>) throws(EvaluationError) -> String {
        String(decoding: try text(value).utf8.map { range.contains($0) ? $0 ^ 0x20 : $0 }, as: UTF8.self)
    }

    private static let indexOf: Function.Evaluate = { (a) throws(EvaluationError) in
        let (text, part) = (try scalars(a[0]), try scalars(a[1]))
        let start = a.count > 2 ? try number(a[2]) : 0
        if part.isEmpty { return .int(Int64(start)) }
        guard start >= 0 else { throw EvaluationError("index out of range: \(start)") }
        guard start <= text.count - part.count else { return .int(-1) }
        for index in start...(text.count - part.count) where text[index...].starts(with: part) {
            return .int(Int64(index))
        }
        return .int(-1)
    }

    private static let lastIndexOf: Function.Evaluate = { (a) throws(EvaluationError) in
        let (text, part) = (try scalars(a[0]), try scalars(a[1]))
        let last = a.count > 2 ? try number(a[2]) : text.count
        if part.isEmpty { return .int(Int64(last)) }
        guard last >= 0 else { throw EvaluationError("index out of range: \(last)") }
        guard part.count <= text.count, a.count == 2 || last < text.count else { return .int(-1) }
        for index in (0...min(last, text.count - part.count)).reversed() where text[index...].starts(with: part) {
            return .int(Int64(index))
        }
        return .int(-1)
    }

    private static let substring: Function.Evaluate = { (a) throws(EvaluationError) in
        let scalars = try scalars(a[0])
        let start = try number(a[1])
        let end = a.count > 2 ? try number(a[2]) : scalars.count
        guard 0...scalars.count ~= start else { throw EvaluationError("index out of range: \(start)") }
        guard 0...scalars.count ~= end else { throw EvaluationError("index out of range: \(end)") }
        guard start <= end else {
            throw EvaluationError("invalid substring range. start: \(start), end: \(end)")
        }
        return .string(string(scalars[start..<end]))
    }

    private static let replace: Function.Evaluate = { (a) throws(EvaluationError) in
        let (text, old, new) = (try scalars(a[0]), try scalars(a[1]), try scalars(a[2]))
        let countMax = a.count > 3 ? try number(a[3]) : -1
        var count = 0
        var result: [Unicode.Scalar] = []
        var index = 0
        while index <= text.count {
            if count != countMax, text[index...].starts(with: old) {
                result += new
                count += 1
                index += old.count
                if !old.isEmpty { continue }
            }
            if index < text.count { result.append(text[index]) }
            index += 1
        }
        return .string(string(result))
    }

    private static let split: Function.Evaluate = { (a) throws(EvaluationError) in
        let (text, separator) = (try scalars(a[0]), try scalars(a[1]))
        let countMax = a.count > 2 ? try number(a[2]) : -1
        if countMax == 0 { return .list(CELList([])) }
        var parts: [CELValue] = []
        var (start, index) = (0, 0)
        while index + separator.count <= text.count, parts.count + 1 != countMax {
            if separator.isEmpty {
                if index + 1 >= text.count { break }
                parts.append(.string(string([text[index]])))
                index += 1
                start = index
            } else if text[index...].starts(with: separator) {
                parts.append(.string(string(text[start..<index])))
                index += separator.count
                start = index
            } else {
                index += 1
            }
        }
        if !separator.isEmpty || !text.isEmpty { parts.append(.string(string(text[start...]))) }
        return .list(CELList(parts))
    }

    private static let join: Function.Evaluate = { (a) throws(EvaluationError) in
        guard case .list(let list) = a[0] else { throw .noSuchOverload }
        var texts: [String] = []
        for item in try list.items() { texts.append(try text(item)) }
        return .string(texts.joined(separator: a.count > 1 ? try text(a[1]) : ""))
    }
}

extension String {
    /// Returns whether the text contains `part`, compared by Unicode scalars.
    fileprivate func holds(_ part: String) -> Bool {
        let (bytes, wanted) = (Array(utf8), Array(part.utf8))
        guard let first = wanted.first else { return true }
        guard bytes.count >= wanted.count else { return false }
        return (0...(bytes.count - wanted.count)).contains { index in
            bytes[index] == first && bytes[index...].starts(with: wanted)
        }
    }
}
