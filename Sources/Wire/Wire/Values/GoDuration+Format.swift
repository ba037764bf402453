extension GoDuration {
    /// The last name of each unit also matches as a prefix.
    private static let namedUnits: [(names: [String], nanoseconds: Int64)] = [
        (["ns", "nano"], 1), (["us", "µs", "micro"], 1000), (["ms", "milli"], 1_000_000),
        (["s", "sec"], 1_000_000_000),
        (["m", "min"], 60_000_000_000), (["h", "hr", "hour"], 3_600_000_000_000), (["d", "day"], 86_400_000_000_000),
        (["w", "wk", "week"], 604_800_000_000_000),
    ]

    /// Reads a schema's format `duration`, which also allows texts such as `5M` and `2 days 1 hour`.
    ///
    /// - Source: ParseDuration in kube-openapi's package strfmt.
    public init?(schemaFormat text: String) {
        if let plain = try? GoDuration(parsing: text) {
            self = plain
            return
        }
        func isDigit(_ rune: Character) -> Bool { rune.isASCII && rune.isNumber }
        var total: Int64?
        var rest: Substring = text.drop { !isDigit($0) }
        while !rest.isEmpty {
            let digits: Substring = rest.prefix(while: isDigit)
            rest = rest[digits.endIndex...].drop { $0.isASCII && $0.isWhitespace }
            let name: String = rest.prefix { $0.isASCII && $0.isLetter || $0 == "µ" }.lowercased()
            rest = rest.drop { !isDigit($0) }
            if name.isEmpty { continue }
            guard let count = Int64(digits) else { return nil }
            for unit in Self.namedUnits
            where unit.names.contains(name) || name.hasPrefix(unit.names[unit.names.count - 1]) {
                total = (total ?? 0) &+ count &* unit.nanoseconds
            }
        }
        guard let total else { return nil }
        self.init(nanoseconds: total)
    }
}
