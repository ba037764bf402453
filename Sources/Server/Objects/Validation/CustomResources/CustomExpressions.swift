import APIErrors
internal import CEL
internal import Wire

/// Validates custom objects against the CEL rules of their schema, `x-kubernetes-validations`.
struct CustomExpressions {
    /// The cost limit for all rules of one object, in CEL cost units.
    private static let costMax = 10_000_000
    /// The maximum length of a message from an expression.
    private static let messageBytesMax = 5 * 1024

    private let rules: CompiledRules
    private var errors: [FieldError] = []
    private var costLeft: Int

    /// - Parameters:
    ///   - old: The value before an update. Rules with `oldSelf` are evaluated only if there is one.
    ///   - base: The field that contains the value, if the value is not an object itself.
    static func check(
        _ value: Value, old: Value?, _ node: SchemaNode, isResource: Bool = true, base: String = ""
    ) -> [FieldError] {
        let rules = node.schema.derived { _ in SchemaDerivatives() }.rules
        var check = CustomExpressions(rules: rules, costLeft: costMax)
        let unchanged = old.map { $0 == value } ?? false
        check.check(value, old: old, node, Place(path: base, isResource: isResource, isUnchanged: unchanged))
        return check.errors
    }

    private init(rules: CompiledRules, costLeft: Int) { (self.rules, self.costLeft) = (rules, costLeft) }

    /// The position of a value in the object.
    private struct Place {
        let path: String
        let isResource: Bool
        /// Whether the update did not change the value, or the nearest ancestor that can be compared.
        let isUnchanged: Bool

        func field(_ name: String) -> String { path.isEmpty ? name : "\(path).\(name)" }
    }

    private mutating func check(_ value: Value, old: Value?, _ node: SchemaNode, _ place: Place) {
        if !Budget.spend(steps: 3 + place.path.utf8.count / 256) { costLeft = -1 }
        guard costLeft >= 0, value != .null, rules.stand(in: node) else { return }
        for rule in rules.rules(of: node, isResource: place.isResource) where costLeft >= 0 && Budget.spend(steps: 2) {
            check(rule, value, old: old, node, place)
        }
        switch value {
        case .map(let map):
            var former: ValueMap?
            if case .map(let map)? = old { former = map }
            for entry in map.entries where costLeft >= 0 {
                let isNamed = node.property(entry.key) != nil
                guard let inner = node.field(entry.key) else { continue }
                let path = isNamed ? place.field(entry.key) : "\(place.path)[\(entry.key)]"
                descend(entry.value, old: former?[entry.key], inner, path, place)
            }
        case .list(let list):
            guard let items = node.items else { return }
            let former = FormerItems(old, node)
            for (index, item) in list.enumerated() where costLeft >= 0 {
                descend(item, old: former?.item(like: item), items, "\(place.path)[\(index)]", place)
            }
        default: break
        }
    }

    private mutating func descend(_ value: Value, old: Value?, _ node: SchemaNode, _ path: String, _ around: Place) {
        let isUnchanged = around.isUnchanged || old.map { $0 == value } ?? false
        check(
            value, old: old, node,
            Place(path: path, isResource: node.isEmbeddedResource, isUnchanged: isUnchanged))
    }

    // MARK: One rule

    private mutating func check(
        _ rule: CompiledRule, _ value: Value, old: Value?, _ node: SchemaNode, _ place: Place
    ) {
        let isOptional = rule.source.optionalOldSelf == true
        if rule.usesOldSelf, old == nil, !isOptional { return }
        let variables: [String: CELValue]
        let program: Program
        do {
            program = try rule.program.get()
            variables = try Self.variables(value, old: old, node, isResource: place.isResource, isOptional: isOptional)
        } catch let error as CompilationError {
            return report(place, node, "rule compile error: \(error.description)")
        } catch { return report(place, node, "\(error) evaluating rule: \(rule.shown)") }
        var cost = 0
        do {
            if case .bool(true) = try program.run(variables, cost: &cost) { return spend(cost, place, node) }
            spend(cost, place, node)
        } catch {
            if error.isOverBudget {
                report(
                    place, node,
                    "'\(error)': no further validation rules will be run due to call cost exceeds "
                        + "limit for rule: \(rule.shown)")
                costLeft = -1
            } else if error.description == "no such overload" {
                report(
                    place, node,
                    "'\(error)': call arguments did not match a supported operator, function or macro "
                        + "signature for rule: \(rule.shown)")
            } else {
                report(place, node, "\(error) evaluating rule: \(rule.shown)")
            }
            return spend(cost, place, node)
        }
        guard costLeft >= 0, rule.usesOldSelf || !place.isUnchanged else { return }
        let message = message(of: rule, variables) ?? rule.message
        errors.append(Self.error(rule, at: rule.fieldPath.map(place.field) ?? place.path, value, node, message))
    }

    static func variables(_ value: Value, old: Value?, _ node: SchemaNode, isResource: Bool, isOptional: Bool)
        throws(EvaluationError) -> [String: CELValue]
    {
        var variables = ["self": try CELValue(value, node, isResource: isResource)]
        let former: CELValue? = if let old { try CELValue(old, node, isResource: isResource) } else { nil }
        if isOptional { variables["oldSelf"] = .optional(former) } else if let former { variables["oldSelf"] = former }
        return variables
    }

    private mutating func spend(_ cost: Int, _ place: Place, _ node: SchemaNode) {
        guard costLeft >= 0 else { return }
        costLeft -= cost
        if costLeft < 0 {
            report(
                place, node,
                "validation failed due to running out of cost budget, no further validation rules will be run")
        }
    }

    /// Returns the message of the rule's messageExpression, if it is valid.
    private mutating func message(of rule: CompiledRule, _ variables: [String: CELValue]) -> String? {
        guard let program = rule.messageProgram else { return nil }
        var cost = 0
        let value = try? program.run(variables, cost: &cost)  // Kubernetes uses the plain message after an error
        costLeft = max(0, costLeft - cost)
        guard case .string(let text)? = value else { return nil }
        let trimmed = text.trimmed
        return trimmed.isEmpty || trimmed.utf8.count > Self.messageBytesMax || trimmed.contains("\n") ? nil : trimmed
    }

    private mutating func report(_ place: Place, _ node: SchemaNode, _ detail: String) {
        let type = node.kind.typeNames.first ?? ""
        let field = place.path.isEmpty ? "<nil>" : place.path
        errors.append(FieldError(.invalid, field: field, value: type, detail: detail))
    }

    private static func error(
        _ rule: CompiledRule, at path: String, _ value: Value, _ node: SchemaNode, _ message: String
    ) -> FieldError {
        let isContainer = node.kind == .object || node.kind == .array
        let shown: (any BadValue)? = isContainer ? nil : JSONValue(value)
        let field = path.isEmpty ? "<nil>" : path
        return switch rule.source.reason {
        case "FieldValueForbidden": FieldError(.forbidden, field: field, detail: message)
        case "FieldValueRequired": FieldError(.required, field: field, detail: message)
        case "FieldValueDuplicate": FieldError(.duplicate, field: field, value: shown)
        default: FieldError(.invalid, field: field, value: shown, detail: message)
        }
    }
}
