internal import Wire

extension Library {
    /// Kubernetes' functions for quantities, versions and named formats. The method `sign` is only for stored rules.
    static let quantities = Library(
        signatures: """
            quantity(string) quantity
            isQuantity(string) bool
            sign(quantity) int
            .sign(quantity) int
            .isGreaterThan(quantity, quantity) bool
            .isLessThan(quantity, quantity) bool
            .compareTo(quantity, quantity) int
            .asApproximateFloat(quantity) double
            .asInteger(quantity) int
            .isInteger(quantity) bool
            .add(quantity, quantity) quantity
            .add(quantity, int) quantity
            .sub(quantity, quantity) quantity
            .sub(quantity, int) quantity
            semver(string) semver
            semver(string, bool) semver
            isSemver(string) bool
            isSemver(string, bool) bool
            .isGreaterThan(semver, semver) bool
            .isLessThan(semver, semver) bool
            .compareTo(semver, semver) int
            .major(semver) int
            .minor(semver) int
            .patch(semver) int
            .validate(format, string) optional(list(string))
            format.named(string) optional(format)

            """ + NamedFormat.all.keys.map { "format.\($0)() format" }.joined(separator: "\n"),
        functions: functions.merging(
            NamedFormat.all.map { name, format -> (String, Function.Evaluate) in
                ("format.\(name)", { (_) throws(EvaluationError) in .format(format) })
            }
        ) { one, _ in one })

    private static let functions: [String: Function.Evaluate] = [
        "quantity": { (a) throws(EvaluationError) in
            let text = try text(a[0])
            do throws(QuantityError) { return .quantity(try CELQuantity(parsing: text)) } catch {
                throw EvaluationError(error.description)
            }
        },
        "isQuantity": { (a) throws(EvaluationError) in
            let text = try text(a[0])
            return .bool((try? Quantity(parsing: text)) != nil)
        },
        "sign": { (a) throws(EvaluationError) in .int(Int64(try quantity(a[0]).value.sign)) },
        "isGreaterThan": { (a) throws(EvaluationError) in .bool(try order(a) > 0) },
        "isLessThan": { (a) throws(EvaluationError) in .bool(try order(a) < 0) },
        "compareTo": { (a) throws(EvaluationError) in .int(Int64(try order(a))) },
        "asApproximateFloat": { (a) throws(EvaluationError) in .double(try quantity(a[0]).approximation) },
        "asInteger": { (a) throws(EvaluationError) in
            guard let int = try quantity(a[0]).integer else { throw EvaluationError("cannot convert value to integer") }
            return .int(int)
        },
        "isInteger": { (a) throws(EvaluationError) in .bool(try quantity(a[0]).integer != nil) },
        "add": { (a) throws(EvaluationError) in .quantity(try quantity(a[0]).combined(with: quantity(a[1]), +)) },
        "sub": { (a) throws(EvaluationError) in .quantity(try quantity(a[0]).combined(with: quantity(a[1]), -)) },
        "semver": { (a) throws(EvaluationError) in .semver(try version(a)) },
        "isSemver": { (a) throws(EvaluationError) in
            do throws(EvaluationError) { _ = try version(a) } catch {
                if error == .noSuchOverload { throw error }
                return .bool(false)
            }
            return .bool(true)
        },
        "major": { (a) throws(EvaluationError) in .int(try semver(a[0]).major) },
        "minor": { (a) throws(EvaluationError) in .int(try semver(a[0]).minor) },
        "patch": { (a) throws(EvaluationError) in .int(try semver(a[0]).patch) },
        "validate": { (a) throws(EvaluationError) in
            guard case .format(let format) = a[0] else { throw .noSuchOverload }
            let problems = format.problems(try text(a[1]))
            return .optional(problems.isEmpty ? nil : .list(CELList(problems.map(CELValue.string))))
        },
        "format.named": { (a) throws(EvaluationError) in
            .optional(NamedFormat.all[try text(a[0])].map(CELValue.format))
        },
    ]

    /// Returns a quantity, or converts a number to one.
    private static func quantity(_ value: CELValue) throws(EvaluationError) -> CELQuantity {
        switch value {
        case .quantity(let quantity): return quantity
        case .int(let int): return CELQuantity(int)
        default: throw .noSuchOverload
        }
    }

    private static func semver(_ value: CELValue) throws(EvaluationError) -> SemanticVersion {
        guard case .semver(let version) = value else { throw .noSuchOverload }
        return version
    }

    private static func version(_ a: [CELValue]) throws(EvaluationError) -> SemanticVersion {
        var isTolerant = false
        if a.count > 1, case .bool(let bool) = a[1] { isTolerant = bool }
        return try SemanticVersion(text(a[0]), isTolerant: isTolerant)
    }

    private static func order(_ a: [CELValue]) throws(EvaluationError) -> Int {
        if case .semver(let one) = a[0] { return one.compare(try semver(a[1])) }
        return try quantity(a[0]).value.compare(quantity(a[1]).value)
    }
}
