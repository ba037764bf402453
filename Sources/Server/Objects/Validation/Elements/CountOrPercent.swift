internal import Wire

extension IntOrString? {
    /// Whether the value is absent, 0 or 0%.
    var isZero: Bool {
        switch self {
        case nil: true
        case .int(let number)?: number == 0
        case .string(let text)?: text.hasSuffix("%") && Int(text.dropLast()) == 0
        }
    }
}

extension ErrorCollector {
    /// Checks that a value is a percentage or a number that is not negative.
    mutating func countOrPercent(_ field: String, _ value: IntOrString?) {
        switch value {
        case nil: break
        case .int(let number)?: atLeast(0, field, number)
        case .string(let text)?: invalid(field, text, Syntax.percent(text))
        }
    }

    /// Checks that a percentage is at most 100.
    mutating func notAbove100Percent(_ field: String, _ value: IntOrString?) {
        guard case .string(let text)? = value, let percent = Int(text.dropLast()), percent > 100,
            text.hasSuffix("%")
        else { return }
        invalid(field, text, "must not be greater than 100%")
    }
}
