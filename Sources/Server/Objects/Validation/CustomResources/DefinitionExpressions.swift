import APIErrors
internal import CEL
internal import Kubernetes
internal import Wire

/// Validates the CEL rules in a schema.
enum DefinitionExpressions {
    private static let reasons = [
        "FieldValueDuplicate", "FieldValueForbidden", "FieldValueInvalid", "FieldValueRequired",
    ]

    /// Checks one element of `x-kubernetes-validations`, except for its expressions.
    static func checkForm(
        _ rule: ApiextensionsV1.ValidationRule, _ schema: SchemaProps, _ errors: inout ErrorCollector
    ) {
        let (text, message) = (rule.rule.trimmed, rule.message.trimmed)
        if text.isEmpty {
            errors.required("rule", "rule is not specified")
        } else if !rule.message.isEmpty, message.isEmpty {
            errors.invalid("message", rule.message, "must be non-empty if specified")
        } else if message.hasLineBreaks {
            errors.invalid("message", rule.message, "must not contain line breaks")
        } else if text.hasLineBreaks, message.isEmpty {
            errors.required("message", "message must be specified if rule contains line breaks")
        }
        if !rule.messageExpression.isEmpty, rule.messageExpression.trimmed.isEmpty {
            errors.required("messageExpression", "messageExpression must be non-empty if specified")
        }
        if let reason = rule.reason { errors.oneOf(reasons, "reason", reason) }
        if rule.fieldPath.isEmpty { return }
        if rule.fieldPath.trimmed.isEmpty {
            errors.invalid("fieldPath", rule.fieldPath, "must be non-empty if specified")
        }
        if rule.fieldPath.hasLineBreaks {
            errors.invalid("fieldPath", rule.fieldPath, "must not contain line breaks")
        }
        if (try? FieldPathInSchema(rule.fieldPath, schema)) == nil {
            errors.invalid("fieldPath", rule.fieldPath, "must be a valid path")
        }
    }
}

// MARK: Expressions

extension DefinitionExpressions {
    /// The cost limit of one rule, for all values in an object to which it applies.
    private static let ruleCostMax: UInt64 = 10_000_000
    /// The cost limit of all rules of a schema.
    private static let schemaCostMax: UInt64 = 100_000_000

    /// The position of a schema.
    private struct Place {
        var isResource = false
        /// The maximum number of values of the schema in one object; nil for no limit.
        var countMax: UInt64? = 1
        /// The list in which old and new values can't be correlated.
        var uncorrelatable: String?
        /// Whether the stored definition has the same rules. Each may then cost more than the limit.
        var isStored: Bool = false
        /// The fields of the definition that have other errors.
        var wrongFields: [String] = []

        /// Whether a schema or one within it has other errors. Then its rules are not checked.
        func isWrong(_ path: String) -> Bool {
            !Budget.spend(steps: 4 * wrongFields.count)
                || wrongFields.contains { field in
                    field == path || field.hasPrefix(path + ".") || field.hasPrefix(path + "[")
                }
        }
    }

    /// Compiles all rules of a schema and adds their estimated costs.
    ///
    /// - Parameters:
    ///   - isUnchanged: Whether the stored definition has the same schema.
    ///   - wrongFields: The fields of the definition that have other errors.
    static func check(
        _ schema: SchemaProps, _ structure: StructuralSchema, isUnchanged: Bool, wrongFields: [String],
        _ errors: inout ErrorCollector
    ) {
        var costs: [(field: String, cost: UInt64)] = []
        let root = Place(isResource: true, isStored: isUnchanged, wrongFields: wrongFields)
        check(schema, structure.root, root, &costs, &errors)
        var total: UInt64 = 0
        for (_, cost) in costs { total = total.addingReportingOverflow(cost).overflow ? .max : total + cost }
        guard total > schemaCostMax else { return }
        let expensive = costs.filter { $0.cost >= schemaCostMax / 100 }.sorted { $0.cost > $1.cost }.prefix(4)
        for (field, _) in expensive {
            errors.add(
                FieldError(
                    .forbidden, field: field,
                    detail: "contributed to estimated rule cost total "
                        + "exceeding cost limit for entire OpenAPIv3 schema"))
        }
        errors.forbidden(
            nil,
            costMessage(
                "x-kubernetes-validations estimated rule cost total for entire OpenAPIv3 schema", total, schemaCostMax))
    }

    private static func check(
        _ schema: SchemaProps, _ node: SchemaNode, _ place: Place, _ costs: inout [(field: String, cost: UInt64)],
        _ errors: inout ErrorCollector
    ) {
        var inner = place
        inner.countMax = limit(of: schema).flatMap { limit in
            place.countMax.map { $0.multipliedReportingOverflow(by: limit).overflow ? .max : $0 * limit }
        }
        func descend(_ schema: SchemaProps?, _ node: SchemaNode?, _ place: Place, _ errors: inout ErrorCollector) {
            guard let schema, let node else { return }
            var place = place
            place.isResource = schema.xKubernetesEmbeddedResource
            check(schema, node, place, &costs, &errors)
        }
        if let others = schema.additionalProperties?.schema {
            errors.at("additionalProperties") { descend(others, node.additionalProperties, inner, &$0) }
        }
        for (name, property) in schema.namedProperties {
            errors.at(property: name) { descend(property, node.property(name), inner, &$0) }
        }
        if schema.xKubernetesListType != "map" { inner.uncorrelatable = place.uncorrelatable ?? errors.path() }
        errors.at("items") { descend(schema.itemSchema, node.items, inner, &$0) }
        let rules = schema.xKubernetesValidations
        if rules.isEmpty || place.isWrong(errors.path()) { return }
        if CELType(of: node, isResource: place.isResource) == nil {
            let reason = "unable to convert structural schema to CEL declarations"
            errors.add(
                FieldError(
                    .internal, field: errors.path("x-kubernetes-validations"),
                    detail: "internal error: failed to construct type information for x-kubernetes-validations rules: "
                        + reason))
            return
        }
        for (index, (view, source)) in zip(rules, node.rules).enumerated() where Budget.spend(steps: 100) {
            let environment = CompiledRules.environment(node, isResource: place.isResource, source)
            let rule = CompiledRule(source, environment, node)
            errors.at("x-kubernetes-validations[\(index)]") { errors in
                check(rule, InternalValue(view), place, &errors)
                let count = place.countMax ?? Shape.requestBytesMax / (Shape(node).bytesMin + 1)
                checkCost(rule, count, place, &costs, &errors)
            }
        }
    }

    private static func check(
        _ rule: CompiledRule, _ shown: InternalValue, _ place: Place, _ errors: inout ErrorCollector
    ) {
        switch rule.program {
        case .failure(let error): errors.invalid("rule", shown, error.message)
        case .success(let program) where program.type != .bool:
            errors.invalid("rule", shown, "cel expression must evaluate to a bool")
        case .success(let program):
            if !place.isStored, let error = program.errorInNewRule { errors.invalid("rule", shown, error.message) }
        }
        if let error = rule.messageError ?? (place.isStored ? nil : rule.messageProgram?.errorInNewRule) {
            errors.invalid("messageExpression", shown, "messageExpression \(error.message.trimmingPrefix("program "))")
        } else if let type = rule.messageProgram?.type, type != .string {
            errors.invalid("messageExpression", shown, "messageExpression must evaluate to a string")
        }
        if rule.usesOldSelf, let path = place.uncorrelatable {
            errors.invalid(
                "rule", rule.source.rule,
                "oldSelf cannot be used on the uncorrelatable portion of the schema within \(path)")
        } else if !rule.usesOldSelf, let isOptional = rule.source.optionalOldSelf {
            errors.invalid("optionalOldSelf", isOptional, "may not be set if oldSelf is not used in rule")
        }
    }

    private static func checkCost(
        _ rule: CompiledRule, _ count: UInt64, _ place: Place, _ costs: inout [(field: String, cost: UInt64)],
        _ errors: inout ErrorCollector
    ) {
        if case .success(let program) = rule.program {
            let (product, isTooLarge) = program.estimatedCost.max.multipliedReportingOverflow(by: count)
            let cost = isTooLarge ? .max : product
            costs.append((errors.path("rule"), cost))
            if cost > ruleCostMax, !place.isStored {
                errors.forbidden("rule", costMessage("estimated rule cost", cost, ruleCostMax))
            }
        }
        guard let cost = rule.messageProgram?.estimatedCost.max else { return }
        costs.append((errors.path("messageExpression"), cost))
        if cost > ruleCostMax, !place.isStored {
            errors.forbidden("messageExpression", costMessage("estimated messageExpression cost", cost, ruleCostMax))
        }
    }

    /// Returns the maximum number of elements in a list or map; nil for no limit.
    private static func limit(of schema: SchemaProps) -> UInt64? {
        switch schema.type {
        case "object" where schema.additionalProperties != nil: schema.maxProperties.map { UInt64(max(0, $0)) }
        case "array": schema.maxItems.map { UInt64(max(0, $0)) }
        default: 1
        }
    }

    private static func costMessage(_ name: String, _ cost: UInt64, _ costMax: UInt64) -> String {
        let factor = Double(cost) / Double(costMax)
        let shown: String
        if factor > 100 {
            shown = "more than 100x"
        } else {
            let digits = factor < 1.5 ? 6 : 1
            let scale = digits == 6 ? 1_000_000.0 : 10
            let number = Int((factor * scale).rounded())
            let fraction = String(number % Int(scale))
            shown = "\(number / Int(scale)).\(String(repeating: "0", count: digits - fraction.count))\(fraction)x"
        }
        return "\(name) exceeds budget by factor of \(shown) (try simplifying the rule, or adding maxItems, "
            + "maxProperties, and maxLength where arrays, maps, and strings are declared)"
    }
}

extension String {
    var hasLineBreaks: Bool { utf8.contains(10) || utf8.contains(13) }
}
