extension Library {
    static let optionals = Library(
        signatures: """
            optional.of(A) optional(A)
            optional.ofNonZeroValue(A) optional(A)
            optional.none() optional(A)
            .value(optional(A)) A
            .hasValue(optional(A)) bool
            .or(optional(A), optional(A)) optional(A)
            .orValue(optional(A), A) A
            optional.unwrap(list(optional(A))) list(A)
            .unwrapOpt(list(optional(A))) list(A)
            """,
        functions: [
            "optional.of": { (a) throws(EvaluationError) in .optional(a[0]) },
            "optional.ofNonZeroValue": { (a) throws(EvaluationError) in .optional(a[0].isZero ? nil : a[0]) },
            "optional.none": { (_) throws(EvaluationError) in .optional(nil) },
            "value": { (a) throws(EvaluationError) in
                guard let value = try optional(a[0]) else { throw EvaluationError("optional.none() dereference") }
                return value
            },
            "hasValue": { (a) throws(EvaluationError) in .bool(try optional(a[0]) != nil) },
            "or": { (a) throws(EvaluationError) in try optional(a[0]) == nil ? a[1] : a[0] },
            "orValue": { (a) throws(EvaluationError) in try optional(a[0]) ?? a[1] },
            "optional.unwrap": unwrap, "unwrapOpt": unwrap,
        ])

    private static func optional(_ value: CELValue) throws(EvaluationError) -> CELValue? {
        guard case .optional(let inner) = value else { throw .noSuchOverload }
        return inner
    }

    private static let unwrap: Function.Evaluate = { (a) throws(EvaluationError) in
        var values: [CELValue] = []
        for item in try items(a[0]) { if let value = try optional(item) { values.append(value) } }
        return .list(CELList(values))
    }
}
