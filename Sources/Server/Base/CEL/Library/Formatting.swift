import Encodings
internal import Wire

extension Library {
    /// `'%s has %d'.format([a, b])`.
    static let format: Function.Evaluate = { (a) throws(EvaluationError) in
        guard case .list(let list) = a[1] else { throw .noSuchOverload }
        let arguments = try list.items()
        var format = FormatString(try text(a[0]), argumentCount: arguments.count)
        var result = ""
        while let (clause, index) = try format.next(appendingTo: &result) {
            result += try formatted(arguments[index], clause)
        }
        return .string(result)
    }

    private static let precisionMax = 1000
    private static let specialNumbers: [String: Double] = ["NaN": .nan, "Infinity": .infinity, "-Infinity": -.infinity]

    private static func formatted(_ value: CELValue, _ clause: FormatString.Clause) throws(EvaluationError) -> String {
        let digits = min(clause.precision ?? 6, precisionMax)
        let isUpper: Bool = clause.letter == "X"
        try EvaluationError.charge(steps: 4, bytes: 4 * (digits + value.textBytes))
        switch (clause.letter, value) {
        case ("s", _) where clause.accepts(value.type): return try shown(value)
        case ("d", .int(let int)): return String(int)
        case ("d", .uint(let uint)): return String(uint)
        case ("b", .int(let int)): return String(int, radix: 2)
        case ("b", .uint(let uint)): return String(uint, radix: 2)
        case ("b", .bool(let bool)): return bool ? "1" : "0"
        case ("o", .int(let int)): return String(int, radix: 8)
        case ("o", .uint(let uint)): return String(uint, radix: 8)
        case ("x", .int(let int)), ("X", .int(let int)): return String(int, radix: 16, uppercase: isUpper)
        case ("x", .uint(let uint)), ("X", .uint(let uint)): return String(uint, radix: 16, uppercase: isUpper)
        case ("x", .string(let text)), ("X", .string(let text)): return hex(Array(text.utf8), isUpper)
        case ("x", .bytes(let bytes)), ("X", .bytes(let bytes)): return hex(bytes, isUpper)
        case ("f", .double(let double)):
            let text: String = double.localized(decimals: digits)
            try EvaluationError.charge(steps: 0, bytes: 4 * text.utf8.count)
            return text
        case ("e", .double(let double)):
            // Kubernetes uses this clause's precision as a minimum width.
            let text: String = double.localizedWithExponent
            return String(repeating: " ", count: max(0, digits - text.unicodeScalars.count)) + text
        case ("f", .string(let text)), ("e", .string(let text)):
            guard let double = specialNumbers[text] else { fallthrough }
            return try formatted(.double(double), clause)
        default: throw clause.mismatch(value.type)
        }
    }

    private static func hex(_ bytes: [UInt8], _ isUpper: Bool) -> String {
        isUpper ? Hexadecimal.encode(bytes).uppercased() : Hexadecimal.encode(bytes)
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
            if case .opaque(let type) = value.type {
                throw EvaluationError("error during formatting: no formatting function for \(type.rawValue)")
            }
            let text: String = try written(value)
            let literal: String =
                switch value {
                case .string: text.quotedForCEL
                case .bytes: "b" + text.quotedForCEL
                case .double(let double): double.isFinite ? double.printed(decimals: 6) : text.quotedForCEL
                case .timestamp: "timestamp(\(text.quotedForCEL))"
                case .duration: "duration(\(text.quotedForCEL))"
                default: text
                }
            try EvaluationError.charge(steps: 4, bytes: 4 * literal.utf8.count)
            return literal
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
            for entry in try map.entries() {
                if case .double = entry.key {
                    throw EvaluationError("error during formatting: no formatting function for map key of type double")
                }
                entries.append((try literal(entry.key), try literal(entry.value)))
            }
            let texts: [String] = entries.sorted { $0.key.precedes($1.key) }.map { "\($0.key):\($0.value)" }
            return "{\(texts.joined(separator: ", "))}"
        default:
            guard let convert = conversions.functions["string"] else { throw .noSuchOverload }
            return try text(try convert([value]))
        }
    }
}
