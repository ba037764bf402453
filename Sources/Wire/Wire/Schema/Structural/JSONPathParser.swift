/// Reads a ``JSONPath``.
struct JSONPathParser {
    /// The deepest nesting of filters and unions.
    private static let depthMax = 16

    private var rest: Substring
    private let depth: Int

    static func parse(_ text: some StringProtocol, depth: Int = 0) throws(JSONPath.Failure) -> [JSONPath.Step] {
        guard depth < depthMax else { throw JSONPath.Failure(description: "the path nests too deeply") }
        var parser = JSONPathParser(rest: Substring(text), depth: depth)
        return try parser.steps()
    }

    private mutating func steps() throws(JSONPath.Failure) -> [JSONPath.Step] {
        var steps: [JSONPath.Step] = []
        while let character = rest.first {
            if rest.hasPrefix("..") {
                if steps.last == .descent { throw fail("invalid multiple recursive descent") }
                rest = rest.dropFirst(2)
                steps.append(.descent)
                if let next = rest.first, next.isLetter || next.isNumber || next == "_" { steps.append(field()) }
                continue
            }
            switch character {
            case " ", "@", "$": rest.removeFirst()
            case ".":
                rest.removeFirst()
                steps.append(field())
            case "[": steps += try bracket()
            case "\"", "'": steps.append(.constant(.string(try quoted(character))))
            case "+", "-", "0"..."9": steps.append(try number())
            case _ where character.isLetter || character == "_": steps.append(try word())
            default: throw fail("unrecognized character in action: \(character)")
            }
        }
        return steps
    }

    private func fail(_ words: String) -> JSONPath.Failure { JSONPath.Failure(description: words) }

    /// Reads to the next character that ends a name. A backslash escapes such a character.
    private mutating func name() -> String {
        var name = ""
        while let character = rest.first, !" \t\r\n.,[]$@{}".contains(character) {
            rest.removeFirst()
            name.append(character == "\\" ? rest.popFirst() ?? "\\" : character)
        }
        return name
    }

    private mutating func field() -> JSONPath.Step {
        let name = name()
        return name == "*" ? .wildcard : .field(name)
    }

    private mutating func word() throws(JSONPath.Failure) -> JSONPath.Step {
        let word = name()
        guard let value = Bool(word) else { throw fail("unrecognized identifier \(word)") }
        return .constant(.bool(value))
    }

    private mutating func number() throws(JSONPath.Failure) -> JSONPath.Step {
        let text = String(rest.prefix { "+-.0123456789".contains($0) })
        rest = rest.dropFirst(text.count)
        if let int = Int64(text) { return .constant(.int(int)) }
        guard let double = Double(text) else { throw fail("cannot parse number \(text)") }
        return .constant(.double(double))
    }

    private mutating func quoted(_ quote: Character) throws(JSONPath.Failure) -> String {
        rest.removeFirst()
        var text = ""
        while let character = rest.popFirst() {
            if character == quote { return text }
            if character == "\\", let next = rest.popFirst() {
                text.append(["n": "\n", "t": "\t", "r": "\r"][next] ?? next)
            } else {
                text.append(character)
            }
        }
        throw fail("unterminated quoted string")
    }

    // MARK: Brackets

    private mutating func bracket() throws(JSONPath.Failure) -> [JSONPath.Step] {
        if rest.hasPrefix("[?(") { return [try filter()] }
        guard let end = rest.firstIndex(of: "]") else { throw fail("unterminated array") }
        let inside = rest[rest.index(after: rest.startIndex)..<end]
        rest = rest[rest.index(after: end)...]
        let parts = inside.split(separator: ",", omittingEmptySubsequences: false)
        if parts.count == 1 { return [try selection(inside)] }
        var union: [[JSONPath.Step]] = []
        for part in parts { union.append([try selection(part.drop { $0 == " " })]) }
        return [.union(union)]
    }

    /// `*`, `'name'`, `0`, `1:3` or `::2`.
    private func selection(_ text: Substring) throws(JSONPath.Failure) -> JSONPath.Step {
        if text == "*" { return .slice(start: 0, end: nil, step: 1) }
        if text.count >= 2, text.first == "'", text.last == "'" {
            return .field(text.dropFirst().dropLast().filter { $0 != "\\" })
        }
        let parts = text.split(separator: ":", omittingEmptySubsequences: false)
        var numbers: [Int?] = []
        for part in parts {
            guard part.isEmpty || Int(part) != nil && part.first != "+" else {
                throw fail("invalid array index \(text)")
            }
            numbers.append(Int(part))
        }
        guard numbers.count <= 3 else { throw fail("invalid array index \(text)") }
        if numbers.count == 1 { return .index(numbers[0] ?? 0) }
        let step = numbers.count == 3 ? numbers[2] ?? 1 : 1
        guard step > 0 else { throw fail("step must be > 0") }
        return .slice(start: numbers[0] ?? 0, end: numbers[1], step: step)
    }

    /// `[?(@.type=="Ready")]`.
    private mutating func filter() throws(JSONPath.Failure) -> JSONPath.Step {
        rest = rest.dropFirst(3)
        var inside = ""
        var quote: Character?
        var openCount = 0
        while let character = rest.popFirst() {
            if character == "\\" {
                inside.append(character)
                if let next = rest.popFirst() { inside.append(next) }
                continue
            }
            if quote == nil, character == "(" { openCount += 1 }
            if quote == nil, character == ")" {
                if openCount == 0 { break }
                openCount -= 1
            }
            if "\"'".contains(character) { quote = quote == nil ? character : quote == character ? nil : quote }
            inside.append(character)
        }
        guard rest.popFirst() == "]" else { throw fail("unterminated filter") }
        let signs: Set<Character> = ["!", "<", ">", "="]
        guard let start = inside.firstIndex(where: signs.contains), start > inside.startIndex else {
            return .exists(try Self.parse(inside, depth: depth + 1))
        }
        let sign = inside[start...].prefix(while: signs.contains)
        guard let comparison = JSONPath.Comparison(rawValue: String(sign)) else {
            throw fail("unrecognized filter operator \(sign)")
        }
        return .filter(
            try Self.parse(inside[..<start], depth: depth + 1), comparison,
            try Self.parse(inside[sign.endIndex...], depth: depth + 1))
    }
}
