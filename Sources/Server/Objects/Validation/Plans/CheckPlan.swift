internal import Kubernetes
internal import Wire

/// The interpreter of one message type's rules. Their names are resolved once, at start.
///
/// It looks once which fields a message has, and skips the rules that absent or unchanged fields cannot break.
final class CheckPlan: @unchecked Sendable {  // written only while the table of plans is created
    private enum Step {
        case field(Field, Check.Test, Check.Absence, CheckPlan?)
        case union([(member: UnionMember, number: Int, plan: CheckPlan?)], none: String, several: String)
        case exactlyOne([Field])
        case message(Check.Body)
        case when(ConditionPlan, CheckPlan)
        case inside(Field, CheckPlan)
        case own(CheckPlan)
        case guarded(ConditionPlan, CheckPlan)
        case reading([[String]], CheckPlan)
    }

    private let type: MessageType
    private var steps: [Step] = []
    /// For each step, the fields of which one must be set for it to run; nil if it always runs.
    private var triggers: [FieldNumbers?] = []

    init(_ check: Check, of type: MessageType, _ plans: [MessageType: CheckPlan]) {
        self.type = type
        for rule in check.rules { add(rule, plans) }
    }

    /// - Parameter old: The same message in the stored object. Errors that it has too may be left out.
    func run(_ message: Message, replacing old: Message? = nil, _ errors: inout ErrorCollector) {
        guard Budget.spend(steps: triggers.count) else { return }
        let (present, steps) = (message.fieldNumbers, steps)
        let changed: ChangedPaths? = old.map { ChangedPaths(from: $0, to: message) }
        for (index, trigger) in triggers.enumerated() {
            if trigger?.isDisjoint(with: present) == true {
                #if DEBUG
                    if case .message(let rule) = steps[index] { errors.skip(for: message, rule) }
                #endif
            } else if let old, let changed {
                Self.run(steps[index], message, replacing: old, changed, present, &errors)
            } else {
                Self.run(steps[index], message, present, &errors)
            }
        }
    }

    private static func run(
        _ step: Step, _ message: Message, replacing old: Message, _ changed: ChangedPaths, _ present: FieldNumbers,
        _ errors: inout ErrorCollector
    ) {
        var isChanged: Bool = true
        switch step {
        case .reading(let paths, _): isChanged = paths.contains { changed.contains($0) }
        case .field(let field, .nested, _, let plan?):
            isChanged = changed.contains(field: field.number)
            // The parts of a pod's spec depend on each other through ``ErrorCollector/pod``.
            guard isChanged, !field.isInline, field.type !== CoreV1.PodSpec.messageType,
                case .message(let inner)? = message[field.number], case .message(let before)? = old[field.number]
            else { break }
            return errors.at(field.name) { plan.run(inner, replacing: before, &$0) }
        default: break
        }
        if isChanged { return run(step, message, present, &errors) }
        errors.skip(for: message, stored: old) { run(step, $0, $0.fieldNumbers, &$1) }
    }

    @inline(__always)
    private static func run(_ step: Step, _ message: Message, _ present: FieldNumbers, _ errors: inout ErrorCollector) {
        switch step {
        case .field(let field, let test, let absence, let plan):
            guard let value = message[field.number] ?? errors.standIn(for: field, absence) else { return }
            errors.check(value, of: field, in: message, test, absence, plan)
        case .union(let members, let none, let several):
            errors.union(members.filter { present.contains($0.number) }, of: message, none, several)
        case .exactlyOne(let fields): errors.exactlyOne(of: fields, present)
        case .message(let rule): rule(message, &errors)
        case .when(let condition, let plan): if message.meets(condition) { plan.run(message, &errors) }
        case .inside(let field, let plan):
            guard let value = message[field.number] else { return }
            errors.check(value, of: field, in: message, .nested(key: nil), .allowed, plan)
        case .own(let plan), .reading(_, let plan): plan.run(message, &errors)
        case .guarded(let condition, let plan):
            if message.meets(condition) {
                plan.run(message, &errors)
            } else {
                errors.skip(for: message) { plan.run($0, &$1) }
            }
        }
    }

    /// Returns the plans of all `tables`, by type. Traps on an error in a table, which every test detects.
    static func plans(_ tables: [TypeChecks]) -> [MessageType: CheckPlan] {
        var plans: [MessageType: CheckPlan] = [:]
        for table in tables {
            precondition(plans[table.type] == nil, "two lists of rules for \(table.type.name)")
            plans[table.type] = CheckPlan(.all(), of: table.type, [:])
        }
        for table in tables {
            for rule in table.checks.flatMap(\.rules) { plans[table.type]?.add(rule, plans) }
        }
        return plans
    }

    private func add(_ rule: Check.Rule, _ plans: [MessageType: CheckPlan]) {
        func plan(of name: String) -> CheckPlan? { type.knownField(name).type.flatMap { plans[$0] } }
        var needed: [String] = []
        switch rule {
        case .field(let name, let test, let absence):
            let field = type.knownField(name)
            switch test {
            case .nested(let key?): _ = (field.type ?? type).knownField(key)
            case .notAbove(let limit, _): _ = type.knownField(limit)
            default: break
            }
            steps.append(.field(field, test, absence, plan(of: name)))
            switch absence {
            case .allowed: needed = [name]
            case .zero where field.zeroIfAbsent == nil: needed = [name]
            case .zero, .refused: break
            }
        case .union(let members, let none, let several):
            let resolved = members.map { ($0, type.knownField($0.name).number, plan(of: $0.name)) }
            steps.append(.union(resolved, none: none, several: several))
        case .exactlyOne(let names): steps.append(.exactlyOne(names.map(type.knownField)))
        case .message(let meant, let fields, let body):
            precondition(meant ?? type === type, "a rule of another type for \(type.name)")
            guard !fields.contains(where: { $0.utf8.contains(UInt8(ascii: ".")) }) else {
                return add(.guarded(.any(fields.map(FieldCondition.isSet)), .message(body: body)), plans)
            }
            steps.append(.message(body))
            needed = fields
        case .when(let condition, let check):
            steps.append(.when(ConditionPlan(condition, of: type), CheckPlan(check, of: type, plans)))
        case .inside(let name, let check):
            let field: Field = type.knownField(name)
            steps.append(.inside(field, CheckPlan(check, of: field.type ?? type, plans)))
            needed = [name]
        case .own:
            guard let plan = plans[type] else { preconditionFailure("\(type.name) has no rules of its own") }
            steps.append(.own(plan))
        case .guarded(let condition, let check):
            steps.append(.guarded(ConditionPlan(condition, of: type), CheckPlan(check, of: type, plans)))
        case .reading(let paths, let check):
            _ = FieldPaths(paths, in: type)  // traps on an unknown path
            let names: [[String]] = paths.map { $0.split(separator: ".").map(String.init) }
            steps.append(.reading(names, CheckPlan(check, of: type, plans)))
        }
        let numbers = needed.reduce(into: FieldNumbers()) { $0.insert(type.knownField($1).number) }
        triggers.append(needed.isEmpty ? nil : numbers)
    }
}

extension MessageType {
    /// Traps on an unknown name, which is a programming error that every test detects.
    func knownField(_ name: String) -> Field {
        guard let field = field(name) else { preconditionFailure("\(self.name) has no field \(name)") }
        return field
    }
}

extension Field {
    /// What an absent number or message is; nil if the field distinguishes that from absent.
    fileprivate var zeroIfAbsent: Value? {
        guard presence != .optional, !isList, !isMap else { return nil }
        return type.map { .message(Message($0)) } ?? .int(0)
    }
}

extension ErrorCollector {
    /// Returns the value that is tested in place of an absent field, or reports it if it is required.
    fileprivate mutating func standIn(for field: Field, _ absence: Check.Absence) -> Value? {
        switch absence {
        case .allowed: break
        case .refused(let detail): required(field.name, detail)
        case .zero: return field.zeroIfAbsent
        }
        return nil
    }

    fileprivate mutating func check(
        _ value: Value, of field: Field, in message: Message, _ test: Check.Test, _ absence: Check.Absence,
        _ plan: CheckPlan?
    ) {
        let name = field.name
        switch (test, value) {
        case (.oneOf, .string("")) where field.presence != .optional,
            (.form, .string("")) where field.presence != .optional:
            _ = standIn(for: field, absence)
        case (.oneOf(let supported), .string(let text)): oneOf(supported, name, text)
        case (.form(let syntax), .string(let text)): invalid(name, text, syntax(text))
        case (.range(let range, let detail), .int(let number)):
            if !range.contains(Int(number)) { invalid(name, Int(number), detail) }
        case (.notAbove(let limit, let detail), .int(let number)):
            if Int(number) > message[limit].flatMap(Int.init) ?? 0 { invalid(name, Int(number), detail) }
        case (.countMax(let countMax), .list(let list)):
            if list.count > countMax { tooMany(name, count: list.count, countMax: countMax) }
        case (.labels, .map(let map)): labels(name, map)
        case (.value(let rule), _): rule(value, &self)
        case (.nested, .message(let inner)):
            guard let plan else { return }
            if field.isInline { plan.run(inner, &self) } else { at(name) { plan.run(inner, &$0) } }
        case (.nested(let key), .list(let list)): at(name) { $0.elements(list, plan, uniqueBy: key) }
        default: break
        }
    }

    private mutating func elements(_ elements: [Value], _ plan: CheckPlan?, uniqueBy key: String?) {
        var seen: TextSet = []
        messages(elements) { errors, message in
            plan?.run(message, &errors)
            guard let key, elements.count > 1, case .string(let text)? = message[key] else { return }
            if !seen.insert(text).inserted { errors.duplicate(key, text) }
        }
    }

    fileprivate mutating func union(
        _ given: [(member: UnionMember, number: Int, plan: CheckPlan?)], of message: Message, _ none: String,
        _ several: String
    ) {
        guard let first = given.first else { return required(nil, none) }
        if let plan = first.plan, case .message(let content)? = message[first.number] {
            at(first.member.path) { plan.run(content, &$0) }
        }
        for other in given.dropFirst() { forbidden(other.member.refusedPath, several) }
    }

    fileprivate mutating func exactlyOne(of fields: [Field], _ present: FieldNumbers) {
        let given = fields.filter { present.contains($0.number) }.map(\.name)
        guard given.count != 1 else { return }
        let all = fields.map { "`\($0.name)`" }.joined(separator: ", ")
        if given.isEmpty { return invalid(nil, "", "must specify one of: \(all)") }
        invalid(nil, "{\(given.joined(separator: ", "))}", "must specify exactly one of: \(all)")
    }
}
