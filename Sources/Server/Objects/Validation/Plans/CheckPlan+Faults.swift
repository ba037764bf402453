internal import Wire

/// The rules of a plan as one condition, for the one pass.
extension CheckPlan {
    /// Holds for every message in which ``run(_:_:)`` finds an error, and for those with a rule that needs more than its
    /// own message.
    var faults: FieldCondition {
        .any(
            zip(steps, triggers).map { step, trigger in
                guard case .message = step, let trigger else { return faults(of: step) }
                return .any(trigger.compactMap(type.field).map { .isSet($0.name) }) && faults(of: step)
            })
    }

    private func faults(of step: Step) -> FieldCondition {
        switch step {
        case .field(_, .notAbove, _, _), .field(_, .nested(key: .some), _, _), .field(_, .countMax, _, _), .exactlyOne,
            .message:
            return .test("") { value in
                guard case .message(let message) = value else { return true }
                return ErrorCollector.findsFault { Self.run(step, message, message.fieldNumbers, &$0) }
            }
        case .field(let field, let test, _, let plan):
            let isNeeded: Bool = Budget.suspended {
                ErrorCollector.findsFault { Self.run(step, Message(type), FieldNumbers(), &$0) }
            }
            return (isNeeded ? .lacks(field.name) : .never) || Self.faults(of: field, test, plan)
        case .union(let members, _, _):
            let names: [String] = members.map(\.member.name)
            let contents: [FieldCondition] = members.compactMap { one in
                one.plan.map { .some(one.member.name, $0.faults) }
            }
            return !.any(names.map(FieldCondition.isSet)) || .several(names) || .any(contents)
        case .when(let condition, let plan): return condition.condition && plan.faults
        case .inside(let field, let plan): return .some(field.name, plan.faults)
        case .own(let plan), .walk(_, let plan): return plan.faults
        case .enableRelated(let condition): return condition.condition
        }
    }

    private static func faults(of field: Field, _ test: Check.Test, _ plan: CheckPlan?) -> FieldCondition {
        let name: String = field.name
        switch test {
        case .any, .notAbove, .countMax: return .never
        case .nested: return plan.map { .some(name, $0.faults) } ?? .never
        case .oneOf(let supported): return .isSet(name) && !.isOneOf(name, supported.map(Value.string))
        case .form(let syntax): return .test(name) { String($0).map { !syntax($0).isEmpty } ?? false }
        case .range(let range, _): return .test(name) { Int($0).map { !range.contains($0) } ?? false }
        case .labels: return .entry(name) { !ErrorCollector.problems(ofLabel: $0, $1).isEmpty }
        case .value(let rule):
            return .isSet(name)
                && .compares([name], []) { values, _ in
                    ErrorCollector.findsFault { errors in for value in values { rule(value, &errors) } }
                }
        }
    }
}
