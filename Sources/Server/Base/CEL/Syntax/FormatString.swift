/// Reads the string of a call of `format`, such as `'%s has %.2f'`, clause by clause.
struct FormatString {
    struct Clause {
        let letter: Unicode.Scalar
        let precision: Int?

        /// Whether the clause can format values of a type.
        func accepts(_ type: CELType) -> Bool {
            switch (letter, type) {
            case (_, .dyn): true
            case ("s", .optional), ("s", .object), ("s", .opaque): false
            case ("s", _), ("f", .double), ("e", .double), ("f", .string), ("e", .string), ("b", .bool): true
            case ("x", .string), ("x", .bytes), ("X", .string), ("X", .bytes): true
            case (_, .int), (_, .uint): letter != "f" && letter != "e"
            default: false
            }
        }

        /// The error for a value that the clause cannot format.
        func mismatch(_ type: CELType) -> EvaluationError {
            let name: String = if case .object = type { type.description } else { type.plainName }
            return EvaluationError("error during formatting: \(FormatString.rules[letter] ?? ""), was given \(name)")
        }
    }

    /// The values that the clauses can format.
    private static let rules: [Unicode.Scalar: String] = {
        let hex = "only integers, byte buffers, and strings can be formatted as hex"
        return [
            "s": "string clause can only be used on strings, bools, bytes, ints, doubles, maps, lists, types, "
                + "durations, and timestamps",
            "d": "decimal clause can only be used on integers", "o": "octal clause can only be used on integers",
            "f": "fixed-point clause can only be used on doubles",
            "e": "scientific clause can only be used on doubles",
            "b": "only integers and bools can be formatted as binary", "x": hex, "X": hex,
        ]
    }()

    private var rest: Substring.UnicodeScalarView
    private let argumentCount: Int
    /// The number of clauses that have been read.
    private(set) var clauseCount: Int = 0

    init(_ text: String, argumentCount: Int) {
        rest = text.unicodeScalars[...]
        self.argumentCount = argumentCount
    }

    /// Returns the next clause with the index of its argument, and appends the text before it. Nil at the end.
    mutating func next(appendingTo text: inout String) throws(EvaluationError) -> (clause: Clause, index: Int)? {
        while let scalar = rest.popFirst() {
            if scalar == "%" {
                guard rest.first == "%" else { return try clause() }
                rest.removeFirst()
            }
            text.unicodeScalars.append(scalar)
        }
        return nil
    }

    private mutating func clause() throws(EvaluationError) -> (clause: Clause, index: Int) {
        guard var letter = rest.popFirst() else { throw EvaluationError("unexpected end of string") }
        guard clauseCount < argumentCount else { throw EvaluationError("index \(clauseCount) out of range") }
        let problem = "could not parse formatting clause:"
        var precision: Int?
        if letter == "." {
            let digits: String = String(rest.prefix { $0 >= "0" && $0 <= "9" })
            rest = rest.dropFirst(digits.utf8.count)
            guard let next = rest.popFirst() else {
                throw EvaluationError(
                    "\(problem) error while parsing precision: could not find end of precision specifier")
            }
            guard let number = Int(digits) else {
                throw EvaluationError(
                    "\(problem) error while parsing precision: error while converting precision to integer: "
                        + "strconv.Atoi: parsing \"\(digits)\": \(digits.isEmpty ? "invalid syntax" : "value out of range")"
                )
            }
            letter = next
            precision = number
        }
        guard Self.rules[letter] != nil else {
            throw EvaluationError("\(problem) unrecognized formatting clause \"\(letter)\"")
        }
        clauseCount += 1
        return (Clause(letter: letter, precision: precision), clauseCount - 1)
    }
}
