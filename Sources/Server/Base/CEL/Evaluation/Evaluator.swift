internal import Wire

/// Evaluates an expression once, and measures its cost.
struct Evaluator {
    /// Spending from the ``Budget`` takes longer than a step, so steps are collected.
    private static let unpaidStepsMax: Int = 32
    private static let zeros: [CELType: CELValue] = [.uint: .uint(0), .double: .double(0), .duration: .duration(0)]

    private let globals: [String: CELValue]
    /// The variables of comprehensions, innermost last.
    private var variables: [(name: String, value: CELValue)] = []
    private var unpaidSteps: Int = 0
    private let costMax: Int
    private(set) var cost: Cost = 0

    init(_ variables: [String: CELValue], costMax: Int) {
        globals = variables
        self.costMax = costMax
    }

    private mutating func spend(_ amount: Cost) throws(EvaluationError) {
        cost = cost + amount
        if cost.value > costMax { throw .overBudget }
    }

    private mutating func charge(steps: Int) throws(EvaluationError) {
        unpaidSteps += steps
        guard unpaidSteps >= Self.unpaidStepsMax else { return }
        try EvaluationError.charge(steps: exchange(&unpaidSteps, with: 0))
    }

    /// The caller checks the ``Budget`` before it uses the result.
    mutating func run(_ expression: Expression) throws(EvaluationError) -> CELValue {
        defer { _ = Budget.spend(steps: unpaidSteps) }
        return try value(of: expression)
    }

    private mutating func value(of expression: Expression) throws(EvaluationError) -> CELValue {
        let value = try evaluate(expression)
        guard value.depth <= InputLimits.depthMax else {
            Budget.exceed(.depth)
            throw EvaluationError(.depth)
        }
        try charge(steps: 1 + value.textBytes / 64)
        return value
    }

    private mutating func evaluate(_ expression: Expression) throws(EvaluationError) -> CELValue {
        switch expression.kind {
        case .literal(let value): return value
        case .identifier(let name):
            try spend(1)
            guard let value = variables.last(where: { $0.name == name })?.value ?? globals[name] else {
                throw EvaluationError("no such attribute(s): \(name)")
            }
            return value
        case .select(let operand, let field, let isTest, let isOptional):
            return try select(
                operand, field, unescaped: expression.unescapedField, isTest: isTest, isOptional: isOptional)
        case .call(let name, let target, let arguments): return try call(name, target, arguments, expression)
        case .list(let elements, let optional): return try list(elements, optional)
        case .map(let entries): return try map(entries)
        case .object(let name, let fields): return try object(name, fields)
        case .comprehension(let comprehension): return try fold(comprehension)
        }
    }

    // MARK: Fields

    private mutating func select(
        _ operand: Expression, _ field: String, unescaped: String?, isTest: Bool, isOptional: Bool
    )
        throws(EvaluationError) -> CELValue
    {
        var value = try value(of: operand)
        if !isTest { try spend(1) }
        var isWithinOptional = isOptional
        if case .optional(let inner) = value {
            guard let inner else { return isTest ? .bool(false) : .optional(nil) }
            (value, isWithinOptional) = (inner, true)
        }
        let found: CELValue?
        switch value {
        case .map(let map): found = try map.field(field, unescaped: unescaped)
        case .object(let object): found = object.fields[field]
        case .list: throw EvaluationError("unsupported index type 'string' in list")
        default: found = nil  // as null, all other values have no fields
        }
        if isTest { return .bool(found != nil) }
        if isWithinOptional { return .optional(found) }
        guard let found else { throw EvaluationError("no such key: \(field)") }
        return found
    }

    private mutating func index(_ operand: Expression, _ place: Expression, isOptional: Bool)
        throws(EvaluationError) -> CELValue
    {
        var container = try value(of: operand)
        if case .literal = place.kind { try spend(1) }
        let key = try value(of: place)
        var isWithinOptional = isOptional
        if case .optional(let inner) = container {
            guard let inner else { return .optional(nil) }
            (container, isWithinOptional) = (inner, true)
        }
        let found: CELValue?
        switch container {
        case .map(let map):
            found = try map.value(key)
            if found == nil, !isWithinOptional { throw EvaluationError("no such key: \(key.shownAsKey)") }
        case .list(let list):
            guard let index = key.asIndex else {
                throw EvaluationError("unsupported index type '\(key.type.plainName)' in list")
            }
            found = 0..<list.count ~= index ? try list.item(index) : nil
            if found == nil, !isWithinOptional { throw EvaluationError("index out of bounds: \(index)") }
        default:
            found = nil
            if !isWithinOptional { throw EvaluationError("no such key: \(key.shownAsKey)") }
        }
        return isWithinOptional ? .optional(found) : found ?? .null
    }

    // MARK: Calls

    private mutating func call(
        _ name: String, _ target: Expression?, _ arguments: [Expression], _ expression: Expression
    ) throws(EvaluationError) -> CELValue {
        switch name {
        case "_&&_": return try logical(arguments, decisive: false)
        case "_||_": return try logical(arguments, decisive: true)
        case "_?_:_":
            guard case .bool(let condition) = try value(of: arguments[0]) else { throw .noSuchOverload }
            return try value(of: arguments[condition ? 1 : 2])
        case "_[_]", "_[?_]": return try index(arguments[0], arguments[1], isOptional: name == "_[?_]")
        default: break
        }
        guard let function = expression.function else { throw .noSuchOverload }
        var values: [CELValue] = []
        values.reserveCapacity(arguments.count + 1)
        if let target { values.append(try value(of: target)) }
        for argument in arguments { values.append(try value(of: argument)) }
        // Costs that grow with the size of the result are charged before the call.
        try charge(steps: CallCost.steps(name, values))
        try spend(CallCost.before(name, values))
        var result = try function.evaluate(values)
        // The sum of an empty list has the type of its items.
        if name == "sum", case .int(0) = result, let zero = Self.zeros[expression.type] { result = zero }
        try spend(CallCost.after(name, result))
        return result
    }

    /// Evaluates `&&` and `||`. If one side determines the result, an error of the other is ignored.
    private mutating func logical(_ arguments: [Expression], decisive: Bool) throws(EvaluationError) -> CELValue {
        var failure: EvaluationError?
        for argument in arguments {
            do throws(EvaluationError) {
                guard case .bool(let bool) = try value(of: argument) else { throw EvaluationError.noSuchOverload }
                if bool == decisive { return .bool(decisive) }
            } catch {
                if error.isOverBudget { throw error }
                failure = failure ?? error
            }
        }
        if let failure { throw failure }
        return .bool(!decisive)
    }

    // MARK: Lists and maps

    private mutating func list(_ elements: [Expression], _ optional: Set<Int>) throws(EvaluationError) -> CELValue {
        var values: [CELValue] = []
        for (index, element) in elements.enumerated() {
            let value = try value(of: element)
            if optional.contains(index), case .optional(let inner) = value {
                if let inner { values.append(inner) }
            } else {
                values.append(value)
            }
        }
        try spend(elements.allSatisfy(\.isLiteral) ? 0 : 10)
        return .list(CELList(values))
    }

    private mutating func map(_ entries: [Expression.MapEntry]) throws(EvaluationError) -> CELValue {
        var map = CELMap()
        for entry in entries {
            let key = try value(of: entry.key)
            var value = try value(of: entry.value)
            if entry.isOptional, case .optional(let inner) = value {
                guard let inner else { continue }
                value = inner
            }
            guard try map.insert(key, value) else { throw EvaluationError("Failed with repeated key") }
        }
        try spend(entries.isEmpty ? 0 : 30)
        return .map(map)
    }

    private mutating func object(
        _ name: String, _ fields: [Expression.ObjectField]
    ) throws(EvaluationError) -> CELValue {
        var object = CELObject(type: name)
        for field in fields {
            let value = try value(of: field.value)
            object.depth = max(object.depth, value.depth + 1)
            if field.isOptional, case .optional(let inner) = value {
                object.fields[field.name] = inner
            } else {
                object.fields[field.name] = value
            }
        }
        try spend(40)
        return .object(object)
    }

    // MARK: Comprehensions

    private mutating func fold(_ comprehension: Comprehension) throws(EvaluationError) -> CELValue {
        let range = try value(of: comprehension.range)
        let count = variables.count
        defer { variables.removeSubrange(count...) }
        if comprehension.kind == .bind {
            variables.append((comprehension.variables[0], range))
            return try value(of: comprehension.body)
        }
        if comprehension.kind == .optMap || comprehension.kind == .optFlatMap {
            guard case .optional(let inner) = range else { throw .noSuchOverload }
            guard let inner else { return .optional(nil) }
            variables.append((comprehension.variables[0], inner))
            let result = try value(of: comprehension.body)
            return comprehension.kind == .optMap ? .optional(result) : result
        }
        let isPair = comprehension.variables.count == 2
        var fold = Fold(comprehension.kind)
        for (first, second) in try Self.elements(of: range, isPair: isPair) {
            variables.append((comprehension.variables[0], first))
            if isPair { variables.append((comprehension.variables[1], second)) }
            if let condition = comprehension.condition {
                guard case .bool(let isTaken) = try value(of: condition) else { throw .noSuchOverload }
                if !isTaken {
                    variables.removeSubrange(count...)
                    continue
                }
            }
            try spend(fold.stepCost)
            let isDone: Bool
            do throws(EvaluationError) {
                isDone = try fold.add(try value(of: comprehension.body), first)
            } catch {
                if error.isOverBudget || !fold.absorbsErrors { throw error }
                fold.failure = fold.failure ?? error
                isDone = false
            }
            variables.removeSubrange(count...)
            if isDone { break }
        }
        try spend(fold.resultCost)
        return try fold.result()
    }

    private static func elements(of range: CELValue, isPair: Bool) throws(EvaluationError) -> [(CELValue, CELValue)] {
        switch range {
        case .list(let list):
            let items = try list.items()
            return isPair ? items.enumerated().map { (.int(Int64($0)), $1) } : items.map { ($0, .null) }
        case .map(let map):
            return isPair ? try map.entries().map { ($0.key, $0.value) } : map.keys().map { ($0, .null) }
        default: throw .noSuchOverload
        }
    }
}

extension Expression {
    fileprivate var isLiteral: Bool { if case .literal = kind { true } else { false } }
}

extension CELValue {
    fileprivate var asIndex: Int? {
        switch self {
        case .int(let int): Int(int)
        case .uint(let uint): Int(exactly: uint)
        case .double(let double): Int(exactly: double)
        default: nil
        }
    }

    fileprivate var shownAsKey: String {
        switch self {
        case .string(let text): text
        case .int(let int): String(int)
        case .uint(let uint): String(uint)
        case .bool(let bool): String(bool)
        default: type.plainName
        }
    }
}
