import APIErrors
internal import Wire

/// The errors in a value, and the current path of the validation.
///
/// Messages have paths such as `spec.parts[0].id`. The path of the value itself is empty.
struct SchemaReport {
    private enum Step {
        case field(String), index(Int)
    }

    /// The number of errors after which the validation of an object stops.
    static let errorsMax = 1000

    /// The field that contains the value, if the value is not the object itself: `status`.
    let base: String?
    private(set) var errors: [FieldError] = []
    /// The number of passed checks. If all alternatives fail, the one with the highest number is reported.
    var passed = 0
    private var steps: [Step] = []

    init(base: String? = nil) { self.base = base }

    var isFull: Bool { errors.count >= Self.errorsMax }

    mutating func enter(_ name: String) { steps.append(.field(name)) }
    mutating func enter(_ index: Int) { steps.append(.index(index)) }
    mutating func leave() { steps.removeLast() }

    /// An empty report at the same path.
    var emptied: SchemaReport {
        var report = self
        report.errors = []
        report.passed = 0
        return report
    }

    mutating func merge(_ other: SchemaReport) {
        errors += other.errors
        passed += other.passed
    }

    mutating func removeErrors(after count: Int) { errors.removeSubrange(count...) }

    /// The path in messages.
    var path: String {
        guard Budget.spend(steps: steps.count) else { return "" }
        var text = ""
        for step in steps {
            switch step {
            case .field(let name): text += text.isEmpty ? name : "." + name
            case .index(let index): text += "[\(index)]"
            }
        }
        return text
    }

    /// Returns the field in Kubernetes' errors.
    private func field(_ name: String? = nil) -> String {
        let parts = [base, path, name].compactMap { $0 }.filter { !$0.isEmpty }
        return parts.isEmpty ? "<nil>" : parts.joined(separator: ".")
    }

    // MARK: Errors

    /// - Parameter words: The text after the path: `in body should be at least 1 chars long`.
    mutating func invalid(_ value: any BadValue, _ words: String) {
        errors.append(FieldError(.invalid, field: field(), value: value, detail: "\(path) in body \(words)"))
    }

    mutating func forbidden(_ key: String) {
        let detail = "\(path).\(key) in body is a forbidden property"
        errors.append(FieldError(.invalid, field: field(), value: key, detail: detail))
    }

    mutating func wrongType(_ value: String, _ expected: String) {
        let detail = "\(path) in body must be of type \(expected): \(value.goQuoted)"
        errors.append(FieldError(.typeInvalid, field: field(), value: value, detail: detail))
    }

    mutating func required(_ name: String) { errors.append(FieldError(.required, field: field(name))) }

    mutating func tooLong(_ countMax: Int) {
        errors.append(FieldError(.tooLong, field: field(), detail: "may not be more than \(countMax) bytes"))
    }

    mutating func tooMany(_ count: Int, _ countMax: Int) {
        let detail = "must have at most \(countMax) item\(countMax == 1 ? "" : "s")"
        errors.append(FieldError(.tooMany, field: field(), value: count, detail: detail))
    }

    mutating func notSupported(_ value: Value, _ supported: [Value]) {
        let texts: [String] = supported.map { if case .string(let text) = $0 { text } else { $0.jsonText } }
        var error = FieldError(
            .notSupported, field: field(), value: JSONValue(value),
            detail: "supported values: \(texts.map(\.goQuoted).joined(separator: ", "))")
        error.hints.supportedValues = texts
        errors.append(error)
    }

    /// Adds an error that Kubernetes reports without a field.
    mutating func unplaced(_ words: String) {
        var error = FieldError(.invalid, field: base ?? "<nil>", value: "", detail: words)
        if !steps.isEmpty { error.hints.path = field() }
        errors.append(error)
    }
}

/// Formats a number like Go's `%v`.
func goText(_ number: Double) -> String {
    if number == number.rounded(), abs(number) < 1_000_000 { return String(Int(number)) }
    let text = "\(abs(number))"
    let parts = text.split(separator: "e")
    let whole = parts[0].split(separator: ".").first.map(String.init) ?? "0"
    let fraction = parts[0].split(separator: ".").dropFirst().first.map(String.init) ?? ""
    let digits = Array((whole + (fraction == "0" ? "" : fraction)).drop { $0 == "0" }.runes)
    let leadingZeros = whole == "0" ? fraction.prefix { $0 == "0" }.count : 0
    let exponent = (parts.count > 1 ? Int(parts[1]) ?? 0 : 0) + (whole == "0" ? -leadingZeros - 1 : whole.count - 1)
    let sign = number < 0 ? "-" : ""
    guard exponent < -4 || exponent >= 6 else { return sign + text }
    var significant = digits
    while significant.count > 1, significant.last == "0" { significant.removeLast() }
    let mantissa = String(significant.prefix(1)) + (significant.count > 1 ? "." + String(significant.dropFirst()) : "")
    let magnitude = abs(exponent)
    return "\(sign)\(mantissa)e\(exponent < 0 ? "-" : "+")\(magnitude < 10 ? "0" : "")\(magnitude)"
}
