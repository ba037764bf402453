import Encodings
internal import Wire

extension Library {
    /// `'%s has %d'.format([a, b])`.
    static let format: Function.Evaluate = { (a) throws(EvaluationError) in
        guard case .list(let list) = a[1] else { throw .noSuchOverload }
        var arguments = try list.items()[...]
        var result = ""
        var rest = try text(a[0])[...]
        while let character = rest.popFirst() {
            guard character == "%" else {
                result.append(character)
                continue
            }
            if rest.first == "%" {
                rest.removeFirst()
                result.append("%")
                continue
            }
            var precision: Int?
            if rest.first == "." {
                let digits = rest.dropFirst().prefix { $0.isASCII && $0.isNumber }
                precision = Int(digits) ?? 0
                rest = rest.dropFirst(1 + digits.count)
            }
            guard let clause = rest.popFirst() else { throw EvaluationError("unexpected end of string") }
            guard let argument = arguments.popFirst() else {
                throw EvaluationError("index \(try list.items().count) out of range")
            }
            result += try formatted(argument, clause, precision)
        }
        return .string(result)
    }

    private static let precisionMax = 1000

    private static func formatted(_ value: CELValue, _ clause: Character, _ precision: Int?)
        throws(EvaluationError) -> String
    {
        let digits = min(precision ?? 6, precisionMax)
        try EvaluationError.charge(steps: 4, bytes: 4 * (digits + value.textBytes))
        switch (clause, value) {
        case ("s", _): return try shown(value)
        case ("d", .int(let int)): return String(int)
        case ("d", .uint(let uint)): return String(uint)
        case ("b", .int(let int)): return String(int, radix: 2)
        case ("b", .uint(let uint)): return String(uint, radix: 2)
        case ("b", .bool(let bool)): return bool ? "1" : "0"
        case ("o", .int(let int)): return String(int, radix: 8)
        case ("o", .uint(let uint)): return String(uint, radix: 8)
        case ("x", .int(let int)), ("X", .int(let int)): return String(int, radix: 16, uppercase: clause == "X")
        case ("x", .uint(let uint)), ("X", .uint(let uint)): return String(uint, radix: 16, uppercase: clause == "X")
        case ("x", .string(let text)), ("X", .string(let text)): return hex(Array(text.utf8), clause == "X")
        case ("x", .bytes(let bytes)), ("X", .bytes(let bytes)): return hex(bytes, clause == "X")
        case ("f", .double(let double)): return fixed(double, digits)
        case ("e", .double(let double)): return scientific(double, digits)
        default:
            guard let rule = rules[clause] else {
                throw EvaluationError("could not parse formatting clause: unrecognized formatting clause \"\(clause)\"")
            }
            throw EvaluationError("error during formatting: \(rule), was given \(value.type.plainName)")
        }
    }

    /// The values that the clauses can format.
    private static let rules: [Character: String] = {
        let hex = "only integers, byte buffers, and strings can be formatted as hex"
        return [
            "d": "decimal clause can only be used on integers", "o": "octal clause can only be used on integers",
            "f": "fixed-point clause can only be used on doubles",
            "e": "scientific clause can only be used on doubles",
            "b": "only integers and bools can be formatted as binary", "x": hex, "X": hex,
        ]
    }()

    private static func hex(_ bytes: [UInt8], _ isUpper: Bool) -> String {
        isUpper ? Hexadecimal.encode(bytes).uppercased() : Hexadecimal.encode(bytes)
    }

    /// Formats as in American English: `1,234.50`.
    private static func fixed(_ number: Double, _ digits: Int) -> String {
        guard number.isFinite, number.magnitude < 1e18 else { return number.shown }
        let precise = min(digits, 18)
        var scale: Double = 1
        for _ in 0..<precise { scale *= 10 }
        guard (number.magnitude * scale).isFinite, number.magnitude * scale < 1e36 else { return number.shown }
        let scaled = Int128((number.magnitude * scale).rounded(.toNearestOrEven))
        let (whole, fraction) = scaled.quotientAndRemainder(dividingBy: Int128(scale))
        let sign = number < 0 ? "-" : ""
        let figures = Array(String(whole))
        let grouped = figures.indices.reduce(into: "") { text, index in
            if index > 0, (figures.count - index) % 3 == 0 { text.append(",") }
            text.append(figures[index])
        }
        if digits == 0 { return "\(sign)\(grouped)" }
        let text = String(fraction)
        return "\(sign)\(grouped).\(String(repeating: "0", count: precise - text.count))\(text)"
            + String(repeating: "0", count: digits - precise)
    }

    private static let superscripts = Array("⁰¹²³⁴⁵⁶⁷⁸⁹")

    /// Formats with an exponent: `1.50×10⁰³`.
    private static func scientific(_ number: Double, _ digits: Int) -> String {
        guard number.isFinite, number != 0 else { return number == 0 ? fixed(0, digits) + "×10⁰⁰" : number.shown }
        var (mantissa, exponent) = (number, 0)
        while mantissa.magnitude >= 10 { (mantissa, exponent) = (mantissa / 10, exponent + 1) }
        while mantissa.magnitude < 1 { (mantissa, exponent) = (mantissa * 10, exponent - 1) }
        let figures = String(abs(exponent)).compactMap(\.wholeNumberValue)
        let power = String(((figures.count < 2 ? [0] : []) + figures).map { superscripts[$0] })
        return "\(fixed(mantissa, digits))×10\(exponent < 0 ? "⁻" : "")\(power)"
    }

    /// The clause `%s`.
    private static func shown(_ value: CELValue) throws(EvaluationError) -> String {
        let text = try written(value)
        try EvaluationError.charge(steps: 4, bytes: 4 * text.utf8.count)
        return text
    }

    private static func written(_ value: CELValue) throws(EvaluationError) -> String {
        /// In a list or a map, a value is written as in an expression.
        func literal(_ value: CELValue) throws(EvaluationError) -> String {
            let text: String = try shown(value)
            return switch value {
            case .string: text.quotedForCEL
            case .bytes: "b" + text.quotedForCEL
            case .double(let double): double.isFinite ? fixed(double, 6).filter { $0 != "," } : text.quotedForCEL
            case .timestamp: "timestamp(\(text.quotedForCEL))"
            case .duration: "duration(\(text.quotedForCEL))"
            default: text
            }
        }
        switch value {
        case .string(let text): return text
        case .null: return "null"
        case .type(let type): return type.plainName
        case .list(let list):
            var texts: [String] = []
            for item in try list.items() { texts.append(try literal(item)) }
            return "[\(texts.joined(separator: ", "))]"
        case .map(let map):
            var entries: [(key: String, value: String)] = []
            for entry in try map.entries() { entries.append((try literal(entry.key), try literal(entry.value))) }
            let texts: [String] = entries.sorted { $0.key.precedes($1.key) }.map { "\($0.key):\($0.value)" }
            return "{\(texts.joined(separator: ", "))}"
        default:
            guard let convert = conversions.functions["string"] else { throw .noSuchOverload }
            return try text(try convert([value]))
        }
    }
}
