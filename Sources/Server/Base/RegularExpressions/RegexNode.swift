/// A node of the syntax tree of a regular expression.
indirect enum RegexNode {
    case empty
    case scalar(ScalarSet)
    case assertion(RegexAssertion)
    case concatenation([RegexNode])
    /// The first alternative that leads to a match is used.
    case alternation([RegexNode])
    /// - Parameter countMax: Nil if there is no limit.
    case repetition(RegexNode, countMin: Int, countMax: Int?, isGreedy: Bool)
}

/// A condition on the position between two characters.
enum RegexAssertion: UInt8 {
    case textStart, textEnd, lineStart, lineEnd, wordBoundary, noWordBoundary
}

/// A set of Unicode scalars.
struct ScalarSet: Sendable {
    var ranges: [ClosedRange<UInt32>] = []
    /// General categories whose scalars are in the set, by ``bit(of:)``.
    var categories: UInt32 = 0
    var isNegated = false
    /// Whether a scalar is in the set if its upper or lower case is.
    var ignoresCase = false

    init(_ ranges: ClosedRange<UInt32>...) { self.ranges = ranges }
    init(ranges: [ClosedRange<UInt32>]) { self.ranges = ranges }

    func contains(_ scalar: UInt32) -> Bool {
        if holds(scalar) { return !isNegated }
        if ignoresCase, let other = otherCase(of: scalar), holds(other) { return !isNegated }
        return isNegated
    }

    private func holds(_ scalar: UInt32) -> Bool {
        for range in ranges where range.contains(scalar) { return true }
        guard categories != 0, let scalar = Unicode.Scalar(scalar) else { return false }
        return categories & Self.bit(of: scalar.properties.generalCategory) != 0
    }

    /// The scalar in the other case, if it is a single scalar.
    private func otherCase(of value: UInt32) -> UInt32? {
        if value < 0x80 {
            let isLetter = 0x41...0x5A ~= value || 0x61...0x7A ~= value
            return isLetter ? value ^ 0x20 : nil
        }
        guard let scalar = Unicode.Scalar(value) else { return nil }
        let properties = scalar.properties
        for text in [properties.lowercaseMapping, properties.uppercaseMapping] {
            let scalars = text.unicodeScalars
            if scalars.count == 1, let other = scalars.first, other != scalar { return other.value }
        }
        return nil
    }

    /// The ranges of all scalars outside of the set's ranges. Ignores categories.
    var complement: [ClosedRange<UInt32>] {
        var rest: [ClosedRange<UInt32>] = []
        var next: UInt32 = 0
        for range in ranges.sorted(by: { $0.lowerBound < $1.lowerBound }) {
            if range.lowerBound > next { rest.append(next...range.lowerBound - 1) }
            next = max(next, range.upperBound + 1)
        }
        if next <= Self.scalarMax { rest.append(next...Self.scalarMax) }
        return rest
    }

    static let scalarMax: UInt32 = 0x10FFFF
    static let all = ScalarSet(0...scalarMax)
    static let allButLineEnd = ScalarSet(0...9, 11...scalarMax)
    static let digits = ScalarSet(0x30...0x39)
    static let spaces = ScalarSet(9...10, 12...13, 0x20...0x20)
    static let wordParts = ScalarSet(0x30...0x39, 0x41...0x5A, 0x5F...0x5F, 0x61...0x7A)

    /// POSIX classes, as in `[[:alpha:]]`.
    static let named: [String: ScalarSet] = [
        "alnum": ScalarSet(0x30...0x39, 0x41...0x5A, 0x61...0x7A),
        "alpha": ScalarSet(0x41...0x5A, 0x61...0x7A), "ascii": ScalarSet(0...0x7F),
        "blank": ScalarSet(9...9, 0x20...0x20), "cntrl": ScalarSet(0...0x1F, 0x7F...0x7F),
        "digit": digits, "graph": ScalarSet(0x21...0x7E), "lower": ScalarSet(0x61...0x7A),
        "print": ScalarSet(0x20...0x7E),
        "punct": ScalarSet(0x21...0x2F, 0x3A...0x40, 0x5B...0x60, 0x7B...0x7E),
        "space": ScalarSet(9...13, 0x20...0x20), "upper": ScalarSet(0x41...0x5A), "word": wordParts,
        "xdigit": ScalarSet(0x30...0x39, 0x41...0x46, 0x61...0x66),
    ]

    static func bit(of category: Unicode.GeneralCategory) -> UInt32 { bits[code(of: category)] ?? 0 }

    /// The categories with a name such as `L` or `Lu`; nil if the name is unknown.
    static func categories(named name: String) -> UInt32? {
        let found = bits.filter { $0.key == name || name.count == 1 && $0.key.hasPrefix(name) }
        return found.isEmpty ? nil : found.values.reduce(0, |)
    }

    private static let bits: [String: UInt32] = {
        let codes = [
            "Lu", "Ll", "Lt", "Lm", "Lo", "Mn", "Mc", "Me", "Nd", "Nl", "No", "Pc", "Pd", "Ps", "Pe",
            "Pi", "Pf", "Po", "Sm", "Sc", "Sk", "So", "Zs", "Zl", "Zp", "Cc", "Cf", "Cs", "Co",
        ]
        return Dictionary(uniqueKeysWithValues: codes.enumerated().map { ($1, 1 << UInt32($0)) })
    }()

    private static func code(of category: Unicode.GeneralCategory) -> String {
        switch category {
        case .uppercaseLetter: "Lu"
        case .lowercaseLetter: "Ll"
        case .titlecaseLetter: "Lt"
        case .modifierLetter: "Lm"
        case .otherLetter: "Lo"
        case .nonspacingMark: "Mn"
        case .spacingMark: "Mc"
        case .enclosingMark: "Me"
        case .decimalNumber: "Nd"
        case .letterNumber: "Nl"
        case .otherNumber: "No"
        case .connectorPunctuation: "Pc"
        case .dashPunctuation: "Pd"
        case .openPunctuation: "Ps"
        case .closePunctuation: "Pe"
        case .initialPunctuation: "Pi"
        case .finalPunctuation: "Pf"
        case .otherPunctuation: "Po"
        case .mathSymbol: "Sm"
        case .currencySymbol: "Sc"
        case .modifierSymbol: "Sk"
        case .otherSymbol: "So"
        case .spaceSeparator: "Zs"
        case .lineSeparator: "Zl"
        case .paragraphSeparator: "Zp"
        case .control: "Cc"
        case .format: "Cf"
        case .surrogate: "Cs"
        case .privateUse: "Co"
        default: "Cn"
        }
    }
}
