import APIErrors
internal import RegularExpressions
internal import Wire

/// Validates a value against a schema, with the messages of kube-openapi.
///
/// In an update, errors in unchanged values are ignored: see ``Correlation``.
struct SchemaCheck {
    private let skipsUnchanged: Bool
    var report: SchemaReport

    init(_ schema: StructuralSchema, base: String? = nil, skipsUnchanged: Bool = false) {
        self.skipsUnchanged = skipsUnchanged
        report = SchemaReport(base: base)
    }

    /// - Parameter old: The previous value at the same position; nil if there is none.
    mutating func check(_ value: Value, _ node: SchemaNode, old: Value? = nil) {
        if skipsUnchanged, old == value, Correlation.isUnchanged(value, old, node) { return }
        guard !report.isFull, Budget.spend(steps: 4 + value.passSteps) else { return }
        let count = report.errors.count
        if value.isNull {
            checkType(of: value, node)
            for case .enumeration(let values) in node.keywords where !values.isEmpty { check(value, isIn: values) }
        } else {
            checkAll(value, node, old)
        }
        if report.errors.count > count, Correlation.isUnchanged(value, old, node) { report.removeErrors(after: count) }
    }

    /// Runs all checks in Kubernetes' order: type, alternatives, text, number, items, enumeration, fields.
    private mutating func checkAll(_ value: Value, _ node: SchemaNode, _ old: Value?) {
        if node.kind != .any || node.format != nil {
            if checkType(of: value, node) { report.passed += 1 }
            report.passed += 1
        }
        var isInside = false
        var keywords = node.keywords
        while let keyword = keywords.first, keyword.isAlternative {
            checkAlternatives(keyword, value, node)
            keywords.removeFirst()
        }
        report.passed += 3  // the same number as in Kubernetes, for any value
        if node.checksRange { checkRange(of: value, node) }
        var isTextWrong = false
        for keyword in keywords {
            if keyword.comesAfterItems(in: value), !isInside {
                isInside = true
                checkInside(value, node, old)
            }
            switch value {
            case .string(let text): check(text, keyword, &isTextWrong)
            case .int, .double: check(number: value, keyword, node)
            case .list(let list): check(list, keyword)
            case .map(let map): check(map, keyword)
            default: break
            }
            if case .enumeration(let values) = keyword, !values.isEmpty { check(value, isIn: values) }
        }
        if !isInside { checkInside(value, node, old) }
    }

    // MARK: Types

    /// Returns Kubernetes' type name and format for a value.
    private static func type(of value: Value) -> (name: String, format: String) {
        switch value {
        case .null: ("null", "")
        case .bool: ("boolean", "")
        case .int: ("integer", "int64")
        case .double: ("number", "float64")
        case .list: ("array", "")
        case .map: ("object", "")
        default: ("string", "")
        }
    }

    @discardableResult
    private mutating func checkType(of value: Value, _ node: SchemaNode) -> Bool {
        switch (node.kind, value) {
        case (.string, .string), (.object, .map), (.array, .list), (.integer, .int), (.boolean, .bool): return true
        default: break
        }
        let expected = node.kind.typeNames
        let (name, format) = Self.type(of: value)
        if value == .null {
            if expected.isEmpty || node.isNullable { return true }
            report.wrongType("null", expected.joined(separator: ","))
            return false
        }
        let isNumber = expected.contains("number") || expected.contains("integer")
        var isFitting = expected.contains(name) || name == "integer" && expected.contains("number")
        // A larger number may not be the one that was written.
        if case .double(let number) = value, number == number.rounded(), abs(number) < 0x1p53,
            expected.contains("integer")
        {
            isFitting = true
        }
        let isText = name == "string" || name == "array"
        if let wanted = node.format {
            if !isText, !isFitting, format != wanted {
                report.wrongType(format, wanted)
                return false
            }
            if !isNumber, isText { return true }
        }
        if isFitting { return true }
        report.wrongType(name, expected.joined(separator: ","))
        return false
    }

    /// Checks that a number is in the range of the schema's type and format.
    ///
    /// - Parameter role: What the number is for the schema.
    @discardableResult
    private mutating func checkRange(of value: Value, _ node: SchemaNode, _ role: String = "Checked") -> Bool {
        guard let number = Double(value) else { return true }
        let (format, isKept): (String?, Bool) =
            switch (node.kind, node.format) {
            case (.integer, "int32"): ("int32", number == number.rounded() && Int32(exactly: number) != nil)
            case (.integer, let other): (other, Int64(exactly: number) != nil || value.isInt)
            case (_, "float"): ("float", abs(number) <= Double(Float.greatestFiniteMagnitude))
            default: (nil, true)
            }
        if isKept { return true }
        let type = node.kind == .integer ? "integer" : "number"
        let words = format.map { "with format \($0)" } ?? "(default format)"
        report.unplaced("\(role) value must be of type \(type) \(words) in \(report.path)")
        return false
    }

    // MARK: Keywords

    private mutating func check(_ text: String, _ keyword: SchemaKeyword, _ isWrong: inout Bool) {
        if isWrong, !keyword.isFormat { return }
        switch keyword {
        case .maxLength(let countMax) where text.utf8.count > countMax && text.unicodeScalars.count > countMax:
            report.tooLong(countMax)
        case .minLength(let countMin) where text.unicodeScalars.count < countMin:
            report.invalid(text, "should be at least \(countMin) chars long")
        // Validation refuses definitions with invalid patterns.
        case .pattern(let pattern) where (try? RegularExpression(pattern))?.matches(text) != true:
            report.invalid(text, "should match '\(pattern)'")
        case .format(let format):
            if !TextFormat.isKept(format, text) { report.wrongType(text, format) }
            return
        default: return
        }
        isWrong = true
    }

    private mutating func check(number value: Value, _ keyword: SchemaKeyword, _ node: SchemaNode) {
        guard let number = Double(value) else { return }
        var shown: Verbatim { Verbatim(rendered: value.isInt ? value.jsonText : goText(number)) }
        switch keyword {
        case .multipleOf(let factor):
            let limit = self.limit(factor, "MultipleOf", value, node)
            if limit.number <= 0 {
                report.unplaced("factor MultipleOf declared for \(report.path) must be positive: \(limit.text)")
            } else if !value.isMultiple(of: factor) {
                report.invalid(shown, "should be a multiple of \(limit.text)")
            }
        case .maximum(let most, let isExclusive):
            let limit = self.limit(most, "Maximum boundary", value, node)
            guard isExclusive ? number >= limit.number : number > limit.number else { return }
            report.invalid(shown, "should be less than \(isExclusive ? "" : "or equal to ")\(limit.text)")
        case .minimum(let least, let isExclusive):
            let limit = self.limit(least, "Minimum boundary", value, node)
            guard isExclusive ? number <= limit.number : number < limit.number else { return }
            report.invalid(shown, "should be greater than \(isExclusive ? "" : "or equal to ")\(limit.text)")
        default: break
        }
    }

    private struct Limit {
        let number: Double
        let isWhole: Bool

        var text: String { (isWhole ? Int64(exactly: number) : nil).map { String($0) } ?? goText(number) }
    }

    /// Returns the limit that applies to a number. For whole numbers, Kubernetes ignores its fraction.
    private mutating func limit(
        _ limit: Double, _ role: String, _ value: Value, _ node: SchemaNode
    ) -> Limit {
        let isWhole: Bool = checkRange(of: .double(limit), node, role) && value.isInt
        return Limit(number: isWhole ? limit.rounded(.towardZero) : limit, isWhole: isWhole)
    }

    private mutating func check(_ list: [Value], _ keyword: SchemaKeyword) {
        switch keyword {
        case .minItems(let countMin) where list.count < countMin:
            report.invalid(list.count, "should have at least \(countMin) items")
        case .maxItems(let countMax) where list.count > countMax: report.tooMany(list.count, countMax)
        default: break
        }
    }

    private mutating func check(_ map: ValueMap, _ keyword: SchemaKeyword) {
        switch keyword {
        case .minProperties(let countMin) where map.count < countMin:
            report.invalid(map.count, "should have at least \(countMin) properties")
        case .maxProperties(let countMax) where map.count > countMax: report.tooMany(map.count, countMax)
        case .required(let names):
            guard Budget.spend(steps: names.count) else { return }
            for name in names where map[name] == nil && !report.isFull { report.required(name) }
        default: break
        }
    }

    private mutating func check(_ value: Value, isIn values: [Value]) {
        // Null is never one of the values, not even if null is among them.
        guard Budget.spend(steps: values.count / 4) else { return }
        let isIn = values.contains { $0 == value || $0.isNumber && Double($0) == Double(value) }
        if isIn, value != .null { return }
        report.notSupported(value, values)
    }

    // MARK: Alternatives

    /// There is no ratchet within an alternative, or an unchanged field would satisfy all of them.
    private mutating func checkAlternatives(_ keyword: SchemaKeyword, _ value: Value, _ node: SchemaNode) {
        let path = report.path.goQuoted
        _ = Budget.spend(steps: path.utf8.count / 8)
        switch keyword {
        case .anyOf(let indices):
            let results = results(of: indices, value, node, stopsAtFirst: true)
            if let fitting = results.first(where: { $0.errors.isEmpty }) { return report.merge(fitting) }
            report.unplaced("\(path) must validate at least one schema (anyOf)")
            if let best = Self.best(of: results) { report.merge(best) }
        case .oneOf(let indices):
            let results = results(of: indices, value, node, stopsAtFirst: false)
            let fitting = results.filter(\.errors.isEmpty)
            if fitting.count == 1 { return report.merge(fitting[0]) }
            let found = fitting.isEmpty ? "Found none valid" : "Found \(fitting.count) valid alternatives"
            report.unplaced("\(path) must validate one and only one schema (oneOf). \(found)")
            if fitting.isEmpty, let best = Self.best(of: results) { report.merge(best) }
        case .allOf(let indices):
            let results = results(of: indices, value, node, stopsAtFirst: false)
            for result in results { report.merge(result) }
            let fittingCount = results.count { $0.errors.isEmpty }
            if fittingCount < results.count {
                report.unplaced(
                    "\(path) must validate all the schemas (allOf)"
                        + (fittingCount == 0 ? ". None validated" : ""))
            }
        case .not(let index):
            if results(of: [index], value, node, stopsAtFirst: true).allSatisfy(\.errors.isEmpty) {
                report.unplaced("\(path) must not validate the schema (not)")
            }
        default: break
        }
    }

    private func results(
        of indices: [SchemaNode.Index], _ value: Value, _ node: SchemaNode, stopsAtFirst: Bool
    ) -> [SchemaReport] {
        var results: [SchemaReport] = []
        for index in indices where Budget.spend(steps: 4) {
            var other = self
            other.report = report.emptied
            other.check(value, node[index])
            results.append(other.report)
            if stopsAtFirst, other.report.errors.isEmpty { break }
        }
        return results
    }

    /// Returns the first result with the highest number of passed checks.
    private static func best(of results: [SchemaReport]) -> SchemaReport? {
        results.reduce(nil) { best, result in (best?.passed ?? -1) >= result.passed ? best : result }
    }
}

/// Data that the checks compute from a schema and cache with it.
final class SchemaDerivatives: Sendable {
    let rules = CompiledRules()
    let outcomes = RuleOutcomes()
}
