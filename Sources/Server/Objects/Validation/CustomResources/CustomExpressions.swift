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
    private(set) var errors: [FieldError] = []
    /// The first failures that are accepted, because the update does not change their values.
    private(set) var ratcheted: [FieldError] = []
    private var ratchetedCount: Int = 0
    private var costLeft: Int = CustomExpressions.costMax
    /// Nil if all rules run.
    private let outcomes: RuleOutcomes?
    /// At least the cost of the skipped rules.
    private var skippedCost: Int = 0
    /// Whether the old value of the current top-level field has passed its rules.
    private var hasOldPassed: Bool = false

    /// - Parameters:
    ///   - old: The value before an update. Rules with `oldSelf` are evaluated only if there is one.
    ///   - base: The field that contains the value, if the value is not an object itself.
    ///   - skipsUnchanged: Whether to skip rules whose result is known from an earlier write. The errors are the same.
    static func check(
        _ value: Value, old: Value?, _ node: SchemaNode, isResource: Bool = true, base: String = "",
        skipsUnchanged: Bool = false
    ) -> CustomExpressions {
        let derived = node.schema.derived { _ in SchemaDerivatives() }
        var check = CustomExpressions(rules: derived.rules, outcomes: skipsUnchanged ? derived.outcomes : nil)
        let unchanged = old.map { $0 == value } ?? false
        // As in Kubernetes, a whole object always counts as changed.
        let correlation: Correlation? = isResource ? nil : old.map { Correlation(value, old: $0, node) }
        check.check(
            value, old: old, node,
            Place(path: base, isResource: isResource, isUnchanged: unchanged, correlation: correlation))
        guard check.skippedCost > 0, check.skippedCost > check.costLeft else { return check }
        // Only running all rules shows whether one exceeds the limit, and which.
        return Self.check(value, old: old, node, isResource: isResource, base: base)
    }

    private init(rules: CompiledRules, outcomes: RuleOutcomes?) {
        self.rules = rules
        self.outcomes = outcomes
    }

    /// The position of a value in the object.
    private struct Place {
        let path: String
        let isResource: Bool
        /// Whether the update did not change the value, or the nearest ancestor that can be compared.
        let isUnchanged: Bool
        /// Decides whether a failed rule is ratcheted: that of the value, or of the nearest ancestor that has one.
        let correlation: Correlation?

        func field(_ name: String) -> String { path.isEmpty ? name : "\(path).\(name)" }

        func inside(_ path: String, _ value: Value, old: Value?, _ node: SchemaNode) -> Place {
            // As in Kubernetes, an object's type and its metadata always count as changed.
            let isCorrelated: Bool = !self.path.isEmpty || !["apiVersion", "kind", "metadata"].contains(path)
            let own: Correlation? = isCorrelated ? old.map { Correlation(value, old: $0, node) } : nil
            return Place(
                path: path, isResource: node.isEmbeddedResource, isUnchanged: isUnchanged || old == value,
                correlation: own ?? correlation)
        }
    }

    private mutating func check(_ value: Value, old: Value?, _ node: SchemaNode, _ place: Place) {
        if !Budget.spend(steps: 3 + place.path.utf8.count / 256) { costLeft = -1 }
        let isKnown: Bool = hasOldPassed && place.isUnchanged
        guard costLeft >= 0, !value.isNull, needsVisit(node, in: place) else { return }
        for rule in rules.rules(of: node, isResource: place.isResource) where costLeft >= 0 && Budget.spend(steps: 2) {
            if !isKnown || rule.usesOldSelf { check(rule, value, old: old, node, place) }
        }
        switch value {
        case .map(let map):
            var former: ValueMap?
            if case .map(let map)? = old { former = map }
            for entry in map.entries where costLeft >= 0 {
                let named: SchemaNode? = node.property(entry.key)
                guard let inner = named ?? node.additionalProperties, needsVisit(inner, in: place) else { continue }
                let old: Value? = former?[entry.key]
                let path = named != nil ? place.field(entry.key) : "\(place.path)[\(entry.key)]"
                let inside: Place = place.inside(path, entry.value, old: old, inner)
                if let outcomes, node == node.schema.root {
                    check(topLevel: entry, old: old, inner, inside, outcomes)
                } else {
                    check(entry.value, old: old, inner, inside)
                }
            }
        case .list(let list):
            guard let items = node.items, needsVisit(items, in: place) else { return }
            let former = FormerItems(old, node)
            for (index, item) in list.enumerated() where costLeft >= 0 {
                let old: Value? = former?.item(like: item)
                check(item, old: old, items, place.inside("\(place.path)[\(index)]", item, old: old, items))
            }
        default: break
        }
    }

    private func needsVisit(_ node: SchemaNode, in place: Place) -> Bool {
        hasOldPassed && place.isUnchanged ? node.hasTransitionRulesWithin : node.hasRulesWithin
    }

    /// Checks a top-level field with what is known of its old value, and records the outcome for the next write.
    private mutating func check(
        topLevel field: ValueMap.Entry, old: Value?, _ node: SchemaNode, _ place: Place, _ outcomes: RuleOutcomes
    ) {
        let known: RuleOutcomes.Outcome? = old.flatMap { outcomes.outcome(of: outcomes.key(field.key, $0)) }
        let knownCost: Int = Int(known?.cost ?? 0)
        skippedCost += knownCost
        if place.isUnchanged, known?.coversTransitions == true { return }
        let failureCount: Int = errors.count + ratchetedCount
        let costLeftBefore: Int = costLeft
        hasOldPassed = known != nil
        check(field.value, old: old, node, place)
        hasOldPassed = false
        // The bound grows with each change. Without a record, the next write finds the exact cost.
        let cost: Int = knownCost + costLeftBefore - costLeft
        guard errors.count + ratchetedCount == failureCount, costLeft >= 0, cost <= Self.costMax / 8, Budget.spend()
        else { return }
        outcomes.record(
            RuleOutcomes.Outcome(cost: Int32(cost), coversTransitions: place.isUnchanged),
            of: outcomes.key(field.key, field.value))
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
        let isRatcheted: Bool = !rule.usesOldSelf && place.correlation?.isUnchanged == true
        if isRatcheted { ratchetedCount += 1 }
        guard costLeft >= 0, !isRatcheted || ratchetedCount <= InputLimits.issuesMax else { return }
        let message = message(of: rule, variables) ?? rule.message
        let error: FieldError = Self.error(
            rule, at: rule.fieldPath.map(place.field) ?? place.path, value, node, message)
        if isRatcheted { ratcheted.append(error) } else { errors.append(error) }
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
