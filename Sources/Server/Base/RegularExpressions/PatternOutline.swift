/// A pattern divided into its operands and operators, with its cost.
///
/// RE2 checks the syntax. This type rejects only what RE2 would treat differently from Go.
struct PatternOutline {
    struct Piece {
        enum Kind: Equatable {
            /// Matches one character, with about `size` instructions.
            case character(size: Int, ignoresCase: Bool)
            case assertion
            case other
        }

        let kind: Kind
        var text: String
        var startsRepetition: Bool = false
    }

    private struct Group {
        let firstPiece: Int
        var ignoresCase: Bool = false
        var isMultiline: Bool = false
        var earlierBranches: PatternCost?
        var earlierOperands: PatternCost = .empty
        /// What a repetition operator would apply to.
        var operand: (firstPiece: Int, cost: PatternCost)?

        var branch: PatternCost { operand.map { earlierOperands.followed(by: $0.cost) } ?? earlierOperands }
        var cost: PatternCost { earlierBranches?.or(branch) ?? branch }
    }

    /// As in Go.
    private static let depthMax: Int = 1000
    private static let piecesMax: Int = 1_000_000

    let pattern: String
    private(set) var pieces: [Piece] = []
    /// If it is set, the pieces end before the invalid part, so that RE2 can report an earlier error.
    private(set) var problem: RegularExpressionError?
    private var reader: PatternReader
    private var group: Group = Group(firstPiece: 0)
    private var outerGroups: [Group] = []
    /// Indexes of the pieces that are counts above 1.
    private var largeCounts: [Int] = []

    var cost: PatternCost { group.cost.followed(by: .empty) }

    init(_ pattern: String) {
        self.pattern = pattern
        reader = PatternReader(pattern)
        do throws(RegularExpressionError) {
            while !reader.isAtEnd { try readPiece() }
        } catch {
            problem = error
        }
        while !outerGroups.isEmpty { closeGroup(with: problem == nil ? "" : ")") }
    }

    /// Returns the pattern for RE2, with the text that `spelling` gives for each piece.
    func text<Failure>(_ spelling: (Piece) throws(Failure) -> String) throws(Failure) -> String {
        var text = ""
        for piece in pieces {
            // RE2 would merge `a?a?` into one repetition, which could then have any count.
            if piece.startsRepetition { text += "(?:)" }
            text += try spelling(piece)
        }
        return text
    }

    private mutating func readPiece() throws(RegularExpressionError) {
        guard pieces.count < Self.piecesMax else { throw .tooLarge(pattern) }
        reader.startToken()
        if reader.skip("(") {
            try openGroup()
        } else if reader.skip(")") {
            guard !outerGroups.isEmpty else { throw RegularExpressionError("unexpected )", pattern) }
            closeGroup(with: ")")
        } else if reader.skip("|") {
            group.earlierBranches = group.cost
            group.earlierOperands = .empty
            group.operand = nil
            // Older versions of RE2 lose the `A` when they merge `a|[aA]` into one class.
            pieces.append(Piece(kind: .other, text: "(?:)|"))
        } else if let (least, most) = reader.repetition() {
            try repeatOperand(least: least, most: most)
        } else if reader.skip("^") {
            add(.assertion, "^", .assertion(isAnchor: !group.isMultiline))
        } else if reader.skip("$") || reader.skip(#"\A"#) || reader.skip(#"\z"#) || reader.skip(#"\b"#)
            || reader.skip(#"\B"#)
        {
            add(.assertion, reader.token, .assertion(isAnchor: reader.token == #"\A"#))
        } else if reader.skip(#"\Q"#) {
            pieces.append(Piece(kind: .other, text: #"\Q\E"#))
            for scalar in reader.quotation().unicodeScalars.prefix(Self.piecesMax) {
                addCharacter(Self.escaped(scalar.value), size: scalar.utf8.count)
            }
        } else if reader.skip(#"\C"#) {
            throw RegularExpressionError("invalid escape sequence", reader.token)
        } else {
            let size = reader.character(ignoresCase: group.ignoresCase)
            addCharacter(reader.token, size: size)
        }
    }

    static func escaped(_ scalar: UInt32) -> String { "\\x{\(String(scalar, radix: 16))}" }

    private mutating func addCharacter(_ text: String, size: Int) {
        add(.character(size: size, ignoresCase: group.ignoresCase), text, .character(size: size))
    }

    private mutating func add(_ kind: Piece.Kind, _ text: String, _ cost: PatternCost) {
        group.earlierOperands = group.branch
        group.operand = (pieces.count, cost)
        pieces.append(Piece(kind: kind, text: text))
    }

    private mutating func repeatOperand(least: Int, most: Int?) throws(RegularExpressionError) {
        guard least <= most ?? least, most ?? least <= PatternCost.countMax else {
            throw RegularExpressionError("invalid repeat count", reader.token)
        }
        _ = reader.skip("?")
        if let (first, cost) = group.operand {
            group.operand = (first, cost.repeated(least: least, most: most))
            pieces[first].startsRepetition = true
            // RE2 limits the product of nested counts even where Go discards them.
            while most == 0, let index = largeCounts.last, (first..<pieces.count - 1).contains(index) {
                pieces[largeCounts.removeLast()].text = "{0}"
            }
        }
        if most ?? least > 1 { largeCounts.append(pieces.count) }
        pieces.append(Piece(kind: .other, text: reader.token))
    }

    /// Groups lose their names: older versions of RE2 lack `(?<name>`, and allow other names than Go.
    private mutating func openGroup() throws(RegularExpressionError) {
        var inner = Group(firstPiece: pieces.count, ignoresCase: group.ignoresCase, isMultiline: group.isMultiline)
        var text = "(?:"
        if let isValid = reader.groupName() {
            guard isValid else { throw RegularExpressionError("invalid named capture", reader.token) }
        } else if reader.skip("?") {
            reader.flags(ignoresCase: &inner.ignoresCase, isMultiline: &inner.isMultiline)
            if reader.skip(")") {
                group.ignoresCase = inner.ignoresCase
                group.isMultiline = inner.isMultiline
                return pieces.append(Piece(kind: .other, text: reader.token))
            }
            guard reader.skip(":") else {
                reader.skipScalar()
                throw RegularExpressionError("invalid or unsupported Perl syntax", reader.token)
            }
            text = reader.token
        }
        guard outerGroups.count + 1 < Self.depthMax else {
            throw RegularExpressionError("expression nests too deeply", pattern)
        }
        pieces.append(Piece(kind: .other, text: text))
        outerGroups.append(group)
        group = inner
    }

    private mutating func closeGroup(with text: String) {
        let inner = group
        group = outerGroups.removeLast()
        group.earlierOperands = group.branch
        group.operand = (inner.firstPiece, inner.cost)
        pieces.append(Piece(kind: .other, text: text))
    }
}
