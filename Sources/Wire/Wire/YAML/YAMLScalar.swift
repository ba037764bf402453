import Encodings

/// The value of a scalar in YAML 1.1, as Kubernetes' tools read it.
enum YAMLScalar: Equatable {
    case null
    case bool(Bool)
    case int(Int64)
    /// Greater than the largest signed 64-bit integer.
    case unsigned(UInt64)
    case double(Double)
    case string(String)

    /// - Parameters:
    ///   - tag: The resolved tag: `tag:yaml.org,2002:str`; nil if there is none.
    ///   - isImplicit: Whether it has no tag and no quotes.
    init(_ text: String, tag: String?, isImplicit: Bool) throws(YAMLScalarError) {
        guard let tag else {
            self = isImplicit ? YAMLScalar(plain: text) : .string(text)
            return
        }
        switch tag.replacing(YAMLScalar.tags, with: "!!", maxReplacements: 1) {
        case let name where ["!!null", "!!bool", "!!int", "!!float"].contains(name):
            self = try YAMLScalar(plain: text).converted(to: name, text)
        case "!!binary":
            guard case .success(let bytes) = Base64.decode(utf8: text.utf8) else {
                throw YAMLScalarError(description: "!!binary value contains invalid base64 data")
            }
            self = .string(bytes.withCursor { $0.string(0..<bytes.count) })
        default: self = .string(text)
        }
    }

    /// The prefix of YAML's own tags.
    static let tags = "tag:yaml.org,2002:"

    /// Only integers are converted to another type: to numbers with a fraction.
    private func converted(to tag: String, _ text: String) throws(YAMLScalarError) -> YAMLScalar {
        if self.tag == tag { return self }
        if case .int(let int) = self, tag == "!!float" { return .double(Double(int)) }
        throw YAMLScalarError(description: "cannot decode \(self.tag) `\(text)` as a \(tag)")
    }

    private var tag: String {
        switch self {
        case .null: "!!null"
        case .bool: "!!bool"
        case .int, .unsigned: "!!int"
        case .double: "!!float"
        case .string: "!!str"
        }
    }

    /// The value of a plain text without a tag.
    init(plain text: String) {
        let word: YAMLScalar? = text.utf8.count <= Self.wordBytesMax ? Self.words[text] : nil
        self = word ?? YAMLScalar(number: text) ?? .string(text)
    }

    private static let wordBytesMax: Int = 5
    private static let words: [String: YAMLScalar] = {
        let spellings: [(YAMLScalar, [String])] = [
            (.null, ["", "~", "null", "Null", "NULL"]),
            (.bool(true), ["y", "Y", "yes", "Yes", "YES", "true", "True", "TRUE", "on", "On", "ON"]),
            (.bool(false), ["n", "N", "no", "No", "NO", "false", "False", "FALSE", "off", "Off", "OFF"]),
            (.double(.nan), [".nan", ".NaN", ".NAN"]),
            (.double(.infinity), [".inf", ".Inf", ".INF", "+.inf", "+.Inf", "+.INF"]),
            (.double(-.infinity), ["-.inf", "-.Inf", "-.INF"]),
        ]
        return Dictionary(uniqueKeysWithValues: spellings.flatMap { value, words in words.map { ($0, value) } })
    }()

    private init?(number text: String) {
        guard let first = text.utf8.first,
            UInt8(ascii: "0")...UInt8(ascii: "9") ~= first || "+-.".utf8.contains(first),
            !YAMLScalar.isTimestamp(text)
        else { return nil }
        // If the text begins with a point, underscores must be between digits; otherwise they may be anywhere.
        let isPoint = first == UInt8(ascii: ".")
        guard !isPoint || YAMLScalar.separatesDigits(text) else { return nil }
        let digits = text.filter { $0 != "_" }
        if let int = YAMLScalar.integer(digits) {
            self = int
        } else if YAMLScalar.isFloat(digits), let double = Double(digits), double.isFinite {
            self = .double(double)
        } else {
            return nil  // also for a number too large for 64 bits, such as the commit 12e4567
        }
    }

    /// Whether each underscore is between two digits.
    private static func separatesDigits(_ text: String) -> Bool {
        let parts = text.utf8.split(separator: UInt8(ascii: "_"), omittingEmptySubsequences: false)
        return parts.dropLast().allSatisfy { $0.last.map(Syntax.isDigit) ?? false }
            && parts.dropFirst().allSatisfy { $0.first.map(Syntax.isDigit) ?? false }
    }

    /// An integer with Go's prefixes: `0x`, `0o`, `0b`, and `0` for octal.
    private static func integer(_ text: String) -> YAMLScalar? {
        let isNegative = text.hasPrefix("-")
        var digits = isNegative || text.hasPrefix("+") ? text.dropFirst() : text[...]
        var radix = 10
        if digits.hasPrefix("0x") || digits.hasPrefix("0X") {
            (radix, digits) = (16, digits.dropFirst(2))
        } else if digits.hasPrefix("0o") || digits.hasPrefix("0O") {
            (radix, digits) = (8, digits.dropFirst(2))
        } else if digits.hasPrefix("0b") || digits.hasPrefix("0B") {
            (radix, digits) = (2, digits.dropFirst(2))
        } else if digits.count > 1, digits.hasPrefix("0") {
            (radix, digits) = (8, digits.dropFirst())
        }
        guard let first = digits.first, first != "-", first != "+",
            let magnitude = UInt64(digits, radix: radix)
        else { return nil }
        if isNegative {
            guard magnitude <= Int64.min.magnitude else { return nil }
            return .int(Int64(truncatingIfNeeded: 0 &- magnitude))
        }
        return magnitude <= UInt64(Int64.max) ? .int(Int64(magnitude)) : .unsigned(magnitude)
    }

    /// `[-+]?(\.[0-9]+|[0-9]+(\.[0-9]*)?)([eE][-+]?[0-9]+)?`
    private static func isFloat(_ text: String) -> Bool {
        var rest = text.utf8[...]
        func digits() -> Int {
            let count = rest.prefix { UInt8(ascii: "0")...UInt8(ascii: "9") ~= $0 }.count
            rest = rest.dropFirst(count)
            return count
        }
        func skip(_ characters: String) -> Bool {
            guard let byte = rest.first, characters.utf8.contains(byte) else { return false }
            rest = rest.dropFirst()
            return true
        }
        _ = skip("+-")
        let whole = digits()
        let hasPoint = skip(".")
        let fraction = hasPoint ? digits() : 0
        guard whole > 0 || fraction > 0 else { return false }
        if skip("eE") {
            _ = skip("+-")
            guard digits() > 0 else { return false }
        }
        return rest.isEmpty
    }

    /// `2008-01-01`, optionally with a time: a string, but written with quotes.
    static func isTimestamp(_ text: String) -> Bool {
        let bytes = Array(text.utf8)
        guard bytes.count >= 8, bytes[4] == UInt8(ascii: "-"),
            bytes[..<4].allSatisfy({ UInt8(ascii: "0")...UInt8(ascii: "9") ~= $0 })
        else { return false }
        let date = text.split(maxSplits: 1) { $0 == "T" || $0 == "t" || $0 == " " }
        let parts = date[0].split(separator: "-", omittingEmptySubsequences: false)
        guard parts.count == 3, isNumber(parts[1], 1...12), isNumber(parts[2], 1...31) else {
            return false
        }
        return date.count == 1 ? text.count == date[0].count : isTime(date[1])
    }

    private static func isTime(_ text: Substring) -> Bool {
        let clock = text.prefix { $0.isASCII && ($0.isNumber || $0 == ":" || $0 == ".") }
        let zone = text[clock.endIndex...]
        let parts = clock.split(separator: ":", omittingEmptySubsequences: false)
        guard parts.count == 3, isNumber(parts[0], 0...23), isNumber(parts[1], 0...59),
            isNumber(parts[2].prefix { $0 != "." }, 0...59)
        else { return false }
        if zone.isEmpty || zone == "Z" { return true }
        return zone.utf8.count == 6 && (zone.hasPrefix("+") || zone.hasPrefix("-"))
    }

    private static func isNumber(_ text: Substring, _ range: ClosedRange<Int>) -> Bool {
        1...2 ~= text.utf8.count && Int(text).map(range.contains) == true
    }
}

/// A scalar does not match its tag.
struct YAMLScalarError: Error, CustomStringConvertible {
    let description: String
}
