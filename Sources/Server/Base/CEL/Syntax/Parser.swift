/// Parses a CEL expression.
struct Parser {
    /// Maximum length of an expression in Unicode scalars, as in cel-go.
    static let scalarsMax = 100_000
    /// Maximum depth of nested expressions.
    static let depthMax = 250

    private let tokens: [Token]
    private var position = 0
    /// Current depth of recursive parser calls, for brackets and prefix operators.
    private var nesting = 0

    static func parse(_ source: String) throws(CompilationFailure) -> Expression {
        let count = source.unicodeScalars.count
        guard count <= scalarsMax else {
            throw CompilationFailure(
                "expression code point size exceeds limit: size: \(count), limit \(scalarsMax)", at: 0)
        }
        var lexer = Lexer(source)
        var parser = Parser(tokens: try lexer.tokens())
        let expression = try parser.expression()
        if parser.token.kind != .end { throw parser.unexpected("'<EOF>'") }
        return expression
    }

    private init(tokens: [Token]) { self.tokens = tokens }

    // MARK: Tokens

    private var token: Token { tokens[min(position, tokens.count - 1)] }

    private func isNext(_ symbol: String) -> Bool { token.kind == .symbol(symbol) }

    /// Consumes a symbol if it is next, and returns its position.
    private mutating func take(_ symbol: String) -> Int? {
        guard isNext(symbol) else { return nil }
        defer { position += 1 }
        return token.offset
    }

    @discardableResult
    private mutating func expect(_ symbol: String) throws(CompilationFailure) -> Int {
        guard let offset = take(symbol) else { throw unexpected("'\(symbol)'") }
        return offset
    }

    private func unexpected(_ expected: String) -> CompilationFailure {
        let found =
            switch token.kind {
            case .end: "<EOF>"
            case .identifier(let name), .symbol(let name), .int(let name), .double(let name): name
            case .uint(let name): name + "u"
            case .string(let text): "\"\(text)\""
            case .bytes: "b\"...\""
            }
        return CompilationFailure("Syntax error: mismatched input '\(found)' expecting \(expected)", at: token.offset)
    }

    static func node(_ kind: Expression.Kind, at offset: Int) throws(CompilationFailure) -> Expression {
        let node = Expression(kind, at: offset)
        if node.depth > depthMax { throw tooDeep(offset) }
        return node
    }

    private static func tooDeep(_ offset: Int) -> CompilationFailure {
        CompilationFailure("expression recursion limit exceeded: \(depthMax)", at: offset)
    }

    // MARK: Operators

    mutating func expression() throws(CompilationFailure) -> Expression {
        nesting += 1
        defer { nesting -= 1 }
        guard nesting <= Self.depthMax / 2 else { throw Self.tooDeep(token.offset) }
        let condition = try disjunction()
        guard let offset = take("?") else { return condition }
        let one = try disjunction()
        try expect(":")
        let other = try expression()
        return try Self.node(.call("_?_:_", target: nil, [condition, one, other]), at: offset)
    }

    private mutating func disjunction() throws(CompilationFailure) -> Expression {
        var terms = [try conjunction()]
        var offsets: [Int] = []
        while let offset = take("||") {
            offsets.append(offset)
            terms.append(try conjunction())
        }
        return try balanced("_||_", terms[...], offsets[...])
    }

    private mutating func conjunction() throws(CompilationFailure) -> Expression {
        var terms = [try relation()]
        var offsets: [Int] = []
        while let offset = take("&&") {
            offsets.append(offset)
            terms.append(try relation())
        }
        return try balanced("_&&_", terms[...], offsets[...])
    }

    /// Builds a balanced tree from many terms, to limit the depth.
    private func balanced(_ name: String, _ terms: ArraySlice<Expression>, _ offsets: ArraySlice<Int>)
        throws(CompilationFailure) -> Expression
    {
        if terms.count == 1, let only = terms.first { return only }
        let middle = terms.startIndex + (terms.count + 1) / 2
        let offset = offsets.startIndex + (middle - terms.startIndex) - 1
        let left = try balanced(name, terms[..<middle], offsets[..<offset])
        let right = try balanced(name, terms[middle...], offsets[(offset + 1)...])
        return try Self.node(.call(name, target: nil, [left, right]), at: offsets[offset])
    }

    private mutating func relation() throws(CompilationFailure) -> Expression {
        var left = try sum()
        while true {
            let offset = token.offset
            let name: String
            switch token.kind {
            case .symbol(let symbol) where ["<", "<=", ">=", ">", "==", "!="].contains(symbol): name = "_\(symbol)_"
            case .identifier("in"): name = "@in"
            default: return left
            }
            position += 1
            left = try Self.node(.call(name, target: nil, [left, try sum()]), at: offset)
        }
    }

    private mutating func sum() throws(CompilationFailure) -> Expression {
        try chain(["+", "-"]) { (parser: inout Parser) throws(CompilationFailure) -> Expression in
            try parser.chain(["*", "/", "%"]) { (parser: inout Parser) throws(CompilationFailure) -> Expression in
                try parser.unary()
            }
        }
    }

    private mutating func chain(
        _ symbols: [String], _ operand: (inout Parser) throws(CompilationFailure) -> Expression
    ) throws(CompilationFailure) -> Expression {
        var left = try operand(&self)
        while case .symbol(let symbol) = token.kind, symbols.contains(symbol) {
            let offset = token.offset
            position += 1
            left = try Self.node(.call("_\(symbol)_", target: nil, [left, try operand(&self)]), at: offset)
        }
        return left
    }

    private mutating func unary() throws(CompilationFailure) -> Expression {
        guard isNext("!") || isNext("-") else { return try member() }
        let (first, isNegation) = (token.offset, isNext("-"))
        var count = 0
        while take(isNegation ? "-" : "!") != nil { count += 1 }
        // The sign is part of the literal, so that the smallest integer can be written.
        if isNegation, count % 2 == 1, let literal = try numberLiteral(signedAt: first) {
            return try members(of: literal)
        }
        let operand = try member()
        if count % 2 == 0 { return operand }
        return try Self.node(.call(isNegation ? "-_" : "!_", target: nil, [operand]), at: first)
    }

    // MARK: Members

    private mutating func member() throws(CompilationFailure) -> Expression { try members(of: try primary()) }

    private mutating func members(of start: Expression) throws(CompilationFailure) -> Expression {
        var operand = start
        while true {
            if let offset = take(".") {
                let isOptional = take("?") != nil
                let (name, _) = try identifier()
                if !isOptional, let open = take("(") {
                    operand = try Macros.call(name, target: operand, try arguments(), at: open)
                } else {
                    operand = try Self.node(
                        .select(operand, field: name, isTest: false, isOptional: isOptional), at: offset)
                }
            } else if let offset = take("[") {
                let name = take("?") != nil ? "_[?_]" : "_[_]"
                let index = try expression()
                try expect("]")
                operand = try Self.node(.call(name, target: nil, [operand, index]), at: offset)
            } else if isNext("{"), let type = operand.qualifiedName {
                operand = try object(type)
            } else {
                return operand
            }
        }
    }

    /// Parses the fields of an object, such as `{replicas: 1, ?paused: optional.none()}`.
    private mutating func object(_ type: String) throws(CompilationFailure) -> Expression {
        let offset = try expect("{")
        var fields: [Expression.ObjectField] = []
        while !isNext("}") {
            let isOptional = take("?") != nil
            let (name, _) = try identifier()
            let colon = try expect(":")
            fields.append(
                Expression.ObjectField(name: name, value: try expression(), isOptional: isOptional, offset: colon))
            if take(",") == nil { break }
        }
        try expect("}")
        return try Self.node(.object(type: type, fields), at: offset)
    }

    private mutating func identifier() throws(CompilationFailure) -> (String, Int) {
        guard case .identifier(let name) = token.kind, !["true", "false", "null", "in"].contains(name) else {
            throw unexpected("IDENTIFIER")
        }
        defer { position += 1 }
        return (name, token.offset)
    }

    /// Parses arguments up to the closing bracket.
    private mutating func arguments() throws(CompilationFailure) -> [Expression] {
        var arguments: [Expression] = []
        if take(")") != nil { return arguments }
        repeat { arguments.append(try expression()) } while take(",") != nil
        try expect(")")
        return arguments
    }

    // MARK: Primaries

    private static let reserved: Set<String> = [
        "as", "break", "const", "continue", "else", "for", "function", "if", "import", "let", "loop", "package",
        "namespace", "return", "var", "void", "while",
    ]

    private mutating func primary() throws(CompilationFailure) -> Expression {
        let offset = token.offset
        if let literal = try numberLiteral() { return literal }
        switch token.kind {
        case .string(let text):
            position += 1
            return try Self.node(.literal(.string(text)), at: offset)
        case .bytes(let bytes):
            position += 1
            return try Self.node(.literal(.bytes(bytes)), at: offset)
        case .identifier(let name): return try named(name)
        case .symbol("("):
            position += 1
            let inside = try expression()
            try expect(")")
            return inside
        case .symbol("["): return try list()
        case .symbol("{"): return try map()
        case .symbol("."):
            position += 1
            return try named(try identifierAhead())
        default:
            throw unexpected(
                "{'[', '{', '(', '.', '-', '!', 'true', 'false', 'null', NUM_FLOAT, NUM_INT, NUM_UINT, "
                    + "STRING, BYTES, IDENTIFIER}")
        }
    }

    private func identifierAhead() throws(CompilationFailure) -> String {
        guard case .identifier(let name) = token.kind else { throw unexpected("IDENTIFIER") }
        return name
    }

    private mutating func named(_ name: String) throws(CompilationFailure) -> Expression {
        let offset = token.offset
        position += 1
        switch name {
        case "true": return try Self.node(.literal(.bool(true)), at: offset)
        case "false": return try Self.node(.literal(.bool(false)), at: offset)
        case "null": return try Self.node(.literal(.null), at: offset)
        case "in": throw CompilationFailure("Syntax error: mismatched input 'in' expecting IDENTIFIER", at: offset)
        default: break
        }
        if Self.reserved.contains(name) {
            throw CompilationFailure("Syntax error: reserved identifier: \(name)", at: offset)
        }
        guard let open = take("(") else { return try Self.node(.identifier(name), at: offset) }
        return try Macros.call(name, target: nil, try arguments(), at: open)
    }

    /// - Parameter signOffset: The position of a minus sign before the number.
    private mutating func numberLiteral(signedAt signOffset: Int? = nil) throws(CompilationFailure) -> Expression? {
        let (offset, sign) = (signOffset ?? token.offset, signOffset == nil ? "" : "-")
        let value: CELValue
        switch token.kind {
        case .int(let digits):
            guard let int = Int64(literal: digits, sign: sign) else {
                throw CompilationFailure("Syntax error: invalid int literal", at: offset)
            }
            value = .int(int)
        case .uint(let digits) where signOffset == nil:
            guard let uint = UInt64(literal: digits, sign: "") else {
                throw CompilationFailure("Syntax error: invalid uint literal", at: offset)
            }
            value = .uint(uint)
        case .double(let digits):
            guard let double = Double(sign + digits) else {
                throw CompilationFailure("Syntax error: invalid double literal", at: offset)
            }
            value = .double(double)
        default: return nil
        }
        position += 1
        return try Self.node(.literal(value), at: offset)
    }

    private mutating func list() throws(CompilationFailure) -> Expression {
        let offset = try expect("[")
        var (elements, optional) = ([Expression](), Set<Int>())
        while !isNext("]") {
            if take("?") != nil { optional.insert(elements.count) }
            elements.append(try expression())
            if take(",") == nil { break }
        }
        try expect("]")
        return try Self.node(.list(elements, optional: optional), at: offset)
    }

    private mutating func map() throws(CompilationFailure) -> Expression {
        let offset = try expect("{")
        var entries: [Expression.MapEntry] = []
        while !isNext("}") {
            let isOptional = take("?") != nil
            let key = try expression()
            try expect(":")
            entries.append(Expression.MapEntry(key: key, value: try expression(), isOptional: isOptional))
            if take(",") == nil { break }
        }
        try expect("}")
        return try Self.node(.map(entries), at: offset)
    }
}

extension FixedWidthInteger {
    /// `12` or `0x1F`.
    fileprivate init?(literal: String, sign: String) {
        let isHex = literal.hasPrefix("0x") || literal.hasPrefix("0X")
        self.init(sign + (isHex ? String(literal.dropFirst(2)) : literal), radix: isHex ? 16 : 10)
    }
}
