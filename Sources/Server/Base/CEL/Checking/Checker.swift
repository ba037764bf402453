internal import RegularExpressions
internal import Wire

/// Infers the types of an expression, and finds its errors, as cel-go does.
struct Checker {
    private static let issuesMax = 100

    private var variables: [(name: String, type: CELType)]
    private let allowsPatches: Bool
    private let allowsBindings: Bool
    private var types = Unifier()
    private(set) var issues: [CompilationError.Issue] = []
    /// All checked expressions. Their types are finalized at the end.
    private var checked: [Expression] = []
    /// Number of enclosing calls of `format`, whose lists may have items of different types.
    private var formatDepth = 0

    /// - Throws: All errors in the expression.
    static func check(_ expression: Expression, _ environment: Environment, source: String)
        throws(CompilationError)
    {
        var checker = Checker(environment)
        checker.check(expression)
        if !checker.issues.isEmpty { throw CompilationError(checker.issues, in: source) }
        for expression in checker.checked where Budget.spend() {
            if let why = wrongPattern(in: expression) { throw CompilationError(instantiation: why) }
        }
        for expression in checker.checked {
            expression.set(type: checker.types.resolved(expression.type, isFinal: true))
        }
    }

    private init(_ environment: Environment) {
        variables = environment.variables.map { ($0.key, $0.value) }
        allowsPatches = environment.allowsPatches
        allowsBindings = environment.allowsBindings
    }

    private mutating func report(_ message: String, at expression: Expression) {
        report(message, at: expression.offset)
    }

    private mutating func report(_ message: String, at offset: Int) {
        guard Budget.spend(steps: message.utf8.count), issues.count < Self.issuesMax else { return }
        issues.append(CompilationError.Issue(message: message, offset: offset))
    }

    private mutating func reportUndeclared(_ name: String, at expression: Expression) -> CELType {
        report("undeclared reference to '\(name)' (in container '')", at: expression)
        return .error
    }

    private func variable(_ name: String) -> CELType? { variables.last { $0.name == name }?.type }

    /// Type names are values: `type(x) == string`.
    private static let typeNames: [String: CELType] = [
        "bool": .bool, "int": .int, "uint": .uint, "double": .double, "string": .string, "bytes": .bytes,
        "list": .list(.dyn), "map": .map(.dyn, .dyn), "null_type": .null, "type": .type(.dyn), "dyn": .dyn,
        "google.protobuf.Timestamp": .timestamp, "google.protobuf.Duration": .duration,
        "optional_type": .optional(.dyn), "net.IP": .opaque(.ip), "net.CIDR": .opaque(.cidr),
    ]

    @discardableResult
    private mutating func check(_ expression: Expression) -> CELType {
        guard Budget.spend(steps: 4) else { return .error }
        let type: CELType
        switch expression.kind {
        case .literal(let value): type = value.type
        case .identifier(let name): type = identifier(name, expression)
        case .select(let operand, let field, let isTest, let isOptional):
            type = select(operand, field, isTest: isTest, isOptional: isOptional, expression)
        case .call(let name, let target, let arguments): type = call(name, target, arguments, expression)
        case .list(let elements, let optional): type = list(elements, optional)
        case .map(let entries): type = map(entries)
        case .object(let name, let fields): type = object(name, fields, expression)
        case .comprehension(let comprehension) where comprehension.kind == .bind && !allowsBindings:
            type = reportUndeclared("cel", at: expression)
        case .comprehension(let comprehension): type = self.comprehension(comprehension)
        }
        expression.set(type: type)
        checked.append(expression)
        // Spends for the size of the type, before anything compares or prints it.
        _ = types.resolved(type)
        return Budget.spend() ? type : .error
    }

    private mutating func identifier(_ name: String, _ expression: Expression) -> CELType {
        if let type = variable(name) { return type }
        if let type = Self.typeNames[name] {
            expression.replace(with: .literal(.type(type)))
            return .type(type)
        }
        return reportUndeclared(name, at: expression)
    }

    // MARK: Fields

    private mutating func select(
        _ operand: Expression, _ field: String, isTest: Bool, isOptional: Bool, _ expression: Expression
    ) -> CELType {
        if !isTest, let name = expression.qualifiedName, let first = name.split(separator: ".").first {
            // `authorizer.requestResource` is the name of a variable.
            if let type = variable(name) {
                expression.replace(with: .identifier(name))
                return type
            }
            if variable(String(first)) == nil, let type = Self.typeNames[name] {
                expression.replace(with: .literal(.type(type)))
                return .type(type)
            }
        }
        var target = types.resolved(check(operand))
        var isWithinOptional = isOptional
        if case .optional(let value) = target { (target, isWithinOptional) = (value, true) }
        let result = fieldType(of: target, field, expression)
        if isTest { return .bool }
        return isWithinOptional ? .optional(result) : result
    }

    private mutating func fieldType(of target: CELType, _ field: String, _ expression: Expression) -> CELType {
        switch target {
        case .map(_, let value): return value
        case .object(let type):
            if let type = type.field(field) { return type }
            report("undefined field '\(field)'", at: expression)
            return .error
        case .variable:
            _ = types.assign(.dyn, target)
            return .dyn
        case .dyn, .error: return .dyn
        default:
            report("type '\(target)' does not support field selection", at: expression)
            return .dyn
        }
    }

    // MARK: Calls

    private mutating func call(
        _ name: String, _ target: Expression?, _ arguments: [Expression], _ expression: Expression
    ) -> CELType {
        if name == "format" { formatDepth += 1 }
        var argumentTypes = arguments.map { check($0) }
        if name == "format" { formatDepth -= 1 }
        // `a.b(c)` can be a call of the function `a.b`.
        if let target, let prefix = target.qualifiedName, let function = Function.all["\(prefix).\(name)"],
            allowsPatches || prefix != "jsonpatch"
        {
            expression.replace(with: .call(function.name, target: nil, arguments))
            return resolve(function, arguments, argumentTypes, isMember: false, expression)
        }
        if let target { argumentTypes.insert(check(target), at: 0) }
        guard let function = Function.all[name] else { return reportUndeclared(name, at: expression) }
        return resolve(function, arguments, argumentTypes, isMember: target != nil, expression)
    }

    private mutating func resolve(
        _ function: Function, _ arguments: [Expression], _ given: [CELType], isMember: Bool, _ expression: Expression
    ) -> CELType {
        expression.set(function: function)
        checkLiteral(function.name, arguments)
        if function.name == "_&&_" || function.name == "_||_" { return logical(arguments, given) }
        guard Budget.spend(steps: 2 * function.overloads.count) else { return .error }
        var result: CELType?
        for overload in function.overloads where overload.isMember == isMember {
            var parameters: [String: CELType] = [:]
            let wanted = overload.arguments.map { instance(of: $0, &parameters) }
            guard types.assign(given, wanted) else { continue }
            let type = types.resolved(instance(of: overload.result, &parameters))
            result = result == nil || result == type ? type : .dyn
            expression.add(overload: overload)
        }
        if let result { return result }
        let shown = given.map { types.resolved($0, isFinal: true).description }
        let signature =
            isMember
            ? "\(shown[0]).(\(shown.dropFirst().joined(separator: ", ")))"
            : "(\(shown.joined(separator: ", ")))"
        report("found no matching overload for '\(function.name)' applied to '\(signature)'", at: expression)
        return .error
    }

    private mutating func logical(_ arguments: [Expression], _ given: [CELType]) -> CELType {
        for (argument, type) in zip(arguments, given) where !types.assign(type, .bool) {
            report("expected type 'bool' but found '\(types.resolved(type, isFinal: true))'", at: argument)
        }
        return .bool
    }

    /// Returns a type of a signature with a new type variable for each of its parameters.
    private mutating func instance(of type: CELType, _ parameters: inout [String: CELType]) -> CELType {
        switch type {
        case .parameter(let name):
            if let variable = parameters[name] { return variable }
            let variable = types.newVariable()
            parameters[name] = variable
            return variable
        case .list(let item): return .list(instance(of: item, &parameters))
        case .map(let key, let value): return .map(instance(of: key, &parameters), instance(of: value, &parameters))
        case .optional(let value): return .optional(instance(of: value, &parameters))
        case .type(let value): return .type(instance(of: value, &parameters))
        default: return type
        }
    }

    /// Validates the format of literals that are arguments of certain functions.
    private mutating func checkLiteral(_ name: String, _ arguments: [Expression]) {
        guard let argument = arguments.last, case .literal(let value) = argument.kind else { return }
        let isWrong =
            switch (name, value) {
            case ("matches", .string(let text)): (try? RegularExpression(text)) == nil
            case ("duration", .string(let text)): (try? GoDuration(parsing: text)) == nil
            case ("timestamp", .string(let text)): (try? Timestamp(parsing: text)) == nil
            case ("timestamp", .int(let seconds)): (try? Library.valid(ZonedTime(Timestamp(seconds: seconds)))) == nil
            default: false
            }
        if isWrong { report("invalid \(name) argument", at: argument) }
    }

    /// Returns why a literal pattern of `find` and `findAll` is no regular expression; nil if there is none.
    private static func wrongPattern(in expression: Expression) -> String? {
        guard case .call(let name, _?, let arguments) = expression.kind, name == "find" || name == "findAll",
            case .literal(.string(let pattern))? = arguments.first?.kind
        else { return nil }
        do throws(RegularExpressionError) { _ = try RegularExpression(pattern) } catch { return "\(error)" }
        return nil
    }

    // MARK: Lists and maps

    private mutating func join(_ type: CELType?, _ next: CELType, _ expression: Expression) -> CELType {
        guard let type else { return next }
        if types.assign(type, next) { return Unifier.moreGeneral(type, next) }
        if formatDepth > 0 { return .dyn }
        report(
            "expected type '\(types.resolved(type, isFinal: true))' but found "
                + "'\(types.resolved(next, isFinal: true))'", at: expression)
        return .error
    }

    private mutating func unwrapped(_ type: CELType, _ expression: Expression) -> CELType {
        switch types.resolved(type) {
        case .optional(let value): return value
        case .dyn, .error: return type
        case let other:
            report("expected type 'optional_type(\(other))' but found '\(other)'", at: expression)
            return other
        }
    }

    private mutating func list(_ elements: [Expression], _ optional: Set<Int>) -> CELType {
        var type: CELType?
        for (index, element) in elements.enumerated() {
            var next = check(element)
            if optional.contains(index) { next = unwrapped(next, element) }
            type = join(type, next, element)
        }
        return .list(type ?? types.newVariable())
    }

    private mutating func map(_ entries: [Expression.MapEntry]) -> CELType {
        var (keyType, valueType): (CELType?, CELType?)
        for entry in entries {
            keyType = join(keyType, check(entry.key), entry.key)
            var next = check(entry.value)
            if entry.isOptional { next = unwrapped(next, entry.value) }
            valueType = join(valueType, next, entry.value)
        }
        return .map(keyType ?? types.newVariable(), valueType ?? types.newVariable())
    }

    // MARK: Objects

    private mutating func object(
        _ name: String, _ fields: [Expression.ObjectField], _ expression: Expression
    ) -> CELType {
        guard allowsPatches, let type = ObjectType(ofPatch: name) else {
            return reportUndeclared(name, at: expression)
        }
        for field in fields {
            var value = check(field.value)
            if field.isOptional { value = unwrapped(value, field.value) }
            guard let wanted = type.field(field.name) else {
                report("undefined field '\(field.name)'", at: field.offset)
                continue
            }
            if types.assign(wanted, value) { continue }
            report(
                "expected type of field '\(field.name)' is '\(wanted)' but provided type is "
                    + "'\(types.resolved(value, isFinal: true))'", at: field.offset)
        }
        return .object(type)
    }

    // MARK: Comprehensions

    private mutating func comprehension(_ comprehension: Comprehension) -> CELType {
        let range = types.resolved(check(comprehension.range))
        let count = variables.count
        defer { variables.removeSubrange(count...) }
        let variableTypes = rangeTypes(range, comprehension)
        for (name, type) in zip(comprehension.variables, variableTypes) { variables.append((name, type)) }
        if let condition = comprehension.condition { expectBool(check(condition), condition) }
        let body = check(comprehension.body)
        switch comprehension.kind {
        case .all, .exists, .existsOne, .filter:
            expectBool(body, comprehension.body)
            return comprehension.kind == .filter ? .list(variableTypes.first ?? .dyn) : .bool
        case .map, .transformList: return .list(body)
        case .transformMap: return .map(variableTypes.first ?? .dyn, body)
        case .transformMapEntry: return types.resolved(body)
        case .optMap: return .optional(body)
        case .optFlatMap, .bind: return types.resolved(body)
        case .sortBy: return range
        }
    }

    private mutating func expectBool(_ type: CELType, _ expression: Expression) {
        if types.assign(.bool, type) { return }
        report("expected type 'bool' but found '\(types.resolved(type, isFinal: true))'", at: expression)
    }

    /// The types of the variables: element or key for one variable; index or key, and value for two.
    private mutating func rangeTypes(_ range: CELType, _ comprehension: Comprehension) -> [CELType] {
        if comprehension.kind == .bind { return [range] }
        let isPair = comprehension.variables.count == 2
        let isOptional = comprehension.kind == .optMap || comprehension.kind == .optFlatMap
        switch range {
        case .optional(let value) where isOptional: return [value]
        case .list(let item) where !isOptional: return isPair ? [.int, item] : [item]
        case .map(let key, let value) where !isOptional: return [key, value]
        case .dyn, .error: return [.dyn, .dyn]
        case .variable:
            _ = types.assign(.dyn, range)
            return [.dyn, .dyn]
        default:
            report(
                "expression of type '\(range)' cannot be range of a comprehension (must be list, map, or dynamic)",
                at: comprehension.range)
            return [.error, .error]
        }
    }
}
