/// A token of an expression's source.
struct Token {
    enum Kind: Equatable {
        case identifier(String)
        /// An operator or a bracket.
        case symbol(String)
        case int(String)
        case uint(String)
        case double(String)
        case string(String)
        case bytes([UInt8])
        case end
    }

    let kind: Kind
    let offset: Int
}

/// Splits a source into tokens.
struct Lexer {
    private let scalars: [Unicode.Scalar]
    private var position = 0

    init(_ source: String) { scalars = Array(source.unicodeScalars) }

    private static let symbols = [
        "==", "!=", "<=", ">=", "&&", "||", "(", ")", "[", "]", "{", "}", ".", ",", ":", "?", "+", "-", "*", "/", "%",
        "<", ">", "!",
    ]

    mutating func tokens() throws(CompilationFailure) -> [Token] {
        var tokens: [Token] = []
        while true {
            skipSpace()
            let offset = position
            guard position < scalars.count else { return tokens + [Token(kind: .end, offset: offset)] }
            tokens.append(Token(kind: try next(), offset: offset))
        }
    }

    private func peek(_ distance: Int = 0) -> Unicode.Scalar? {
        position + distance < scalars.count ? scalars[position + distance] : nil
    }

    private mutating func skipSpace() {
        while let scalar = peek() {
            if " \t\r\n\u{0C}".unicodeScalars.contains(scalar) {
                position += 1
            } else if scalar == "/", peek(1) == "/" {
                while let scalar = peek(), scalar != "\n" { position += 1 }
            } else {
                return
            }
        }
    }

    private mutating func next() throws(CompilationFailure) -> Token.Kind {
        guard let first = peek() else { return .end }
        if let literal = try text() { return literal }
        if first.isNameStart {
            let start = position
            while let scalar = peek(), scalar.isNameStart || scalar.isDigit { position += 1 }
            return .identifier(text(from: start))
        }
        if first.isDigit || first == ".", peek(first == "." ? 1 : 0)?.isDigit == true { return number() }
        for symbol in Self.symbols where scalars[position...].starts(with: symbol.unicodeScalars) {
            position += symbol.unicodeScalars.count
            return .symbol(symbol)
        }
        throw CompilationFailure("Syntax error: token recognition error at: '\(first)'", at: position)
    }

    private func text(from start: Int) -> String {
        var text = String.UnicodeScalarView()
        text.append(contentsOf: scalars[start..<position])
        return String(text)
    }

    // MARK: Numbers

    private mutating func number() -> Token.Kind {
        let start = position
        if peek() == "0", peek(1) == "x" || peek(1) == "X", peek(2)?.isHexDigit == true {
            position += 2
            while peek()?.isHexDigit == true { position += 1 }
        } else {
            var isDouble = false
            while peek()?.isDigit == true { position += 1 }
            if peek() == ".", peek(1)?.isDigit == true {
                isDouble = true
                position += 1
                while peek()?.isDigit == true { position += 1 }
            }
            let signed = peek(1) == "+" || peek(1) == "-"
            if peek() == "e" || peek() == "E", peek(signed ? 2 : 1)?.isDigit == true {
                isDouble = true
                position += signed ? 2 : 1
                while peek()?.isDigit == true { position += 1 }
            }
            if isDouble { return .double(text(from: start)) }
        }
        let digits = text(from: start)
        guard peek() == "u" || peek() == "U" else { return .int(digits) }
        position += 1
        return .uint(digits)
    }

    // MARK: Texts

    /// Parses a string or bytes literal, if one starts here: `'a'`, `r"\d"`, `b'x'`, `"""a"""`.
    private mutating func text() throws(CompilationFailure) -> Token.Kind? {
        let start = position
        var (isRaw, isBytes) = (false, false)
        var length = 0
        while length < 2, let scalar = peek(length), "rRbB".unicodeScalars.contains(scalar) {
            if scalar == "r" || scalar == "R" { isRaw = true } else { isBytes = true }
            length += 1
        }
        guard let quote = peek(length), quote == "'" || quote == "\"" else { return nil }
        position += length
        let isLong = peek(1) == quote && peek(2) == quote
        position += isLong ? 3 : 1
        var (text, bytes) = (String.UnicodeScalarView(), [UInt8]())
        while let scalar = peek() {
            if scalar == quote, !isLong || peek(1) == quote && peek(2) == quote {
                position += isLong ? 3 : 1
                return isBytes ? .bytes(bytes) : .string(String(text))
            }
            if scalar == "\n", !isLong { break }
            if scalar == "\\", !isRaw {
                let (value, isByte) = try escape()
                if isBytes, isByte { bytes.append(UInt8(truncatingIfNeeded: value.value)) }
                if isBytes, !isByte { bytes += Array(String(value).utf8) }
                text.append(value)
            } else {
                bytes += Array(String(scalar).utf8)
                text.append(scalar)
                position += 1
            }
        }
        throw CompilationFailure("Syntax error: token recognition error at: '\(self.text(from: start))'", at: start)
    }

    /// - Returns: The scalar, and whether it represents a single byte in a bytes literal.
    private mutating func escape() throws(CompilationFailure) -> (Unicode.Scalar, Bool) {
        let start = position
        let plain: [Unicode.Scalar: Unicode.Scalar] = [
            "a": "\u{07}", "b": "\u{08}", "f": "\u{0C}", "n": "\n", "r": "\r", "t": "\t", "v": "\u{0B}", "\\": "\\",
            "'": "'", "\"": "\"", "`": "`", "?": "?",
        ]
        guard let scalar = peek(1) else { throw CompilationFailure("unable to unescape string", at: start) }
        if let meant = plain[scalar] {
            position += 2
            return (meant, false)
        }
        let (skipped, count, radix): (Int, Int, Int) =
            switch scalar {
            case "x", "X": (2, 2, 16)
            case "u": (2, 4, 16)
            case "U": (2, 8, 16)
            case "0"..."3": (1, 3, 8)
            default: (0, 0, 0)
            }
        position += skipped
        let digits = position
        while position < min(digits + count, scalars.count) { position += 1 }
        let text = text(from: digits)
        guard count > 0, text.unicodeScalars.count == count, text.utf8.first != UInt8(ascii: "+"),
            let value = UInt32(text, radix: radix).flatMap(Unicode.Scalar.init)
        else { throw CompilationFailure("Syntax error: token recognition error at: '\(scalar)'", at: start) }
        return (value, count < 4)
    }
}

/// An error that stops the parser.
struct CompilationFailure: Error {
    let issue: CompilationError.Issue

    init(_ message: String, at offset: Int) { issue = CompilationError.Issue(message: message, offset: offset) }
}

extension Unicode.Scalar {
    fileprivate var isDigit: Bool { "0"..."9" ~= self }
    fileprivate var isHexDigit: Bool { isDigit || "a"..."f" ~= self || "A"..."F" ~= self }
    fileprivate var isNameStart: Bool { "a"..."z" ~= self || "A"..."Z" ~= self || self == "_" }
}
