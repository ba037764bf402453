/// Macros: calls that the parser expands.
enum Macros {
    /// Returns a call, or the comprehension that it expands to.
    static func call(
        _ name: String, target: Expression?, _ arguments: [Expression], at offset: Int
    ) throws(CompilationFailure) -> Expression {
        if name == "has", target == nil, arguments.count == 1 {
            guard case .select(let operand, let field, false, false) = arguments[0].kind else {
                throw CompilationFailure("invalid argument to has() macro", at: arguments[0].offset)
            }
            return try Parser.node(.select(operand, field: field, isTest: true, isOptional: false), at: offset)
        }
        if name == "bind", target?.qualifiedName == "cel", arguments.count == 3 {
            guard case .identifier(let variable) = arguments[0].kind else {
                throw CompilationFailure(
                    "cel.bind() variable names must be simple identifiers", at: arguments[0].offset)
            }
            let binding = Comprehension(
                kind: .bind, range: arguments[1], variables: [variable], condition: nil, body: arguments[2])
            return try Parser.node(.comprehension(binding), at: offset)
        }
        if let target, let comprehension = try comprehension(name, target, arguments) {
            return try Parser.node(.comprehension(comprehension), at: offset)
        }
        return try Parser.node(.call(name, target: target, arguments), at: offset)
    }

    private static func comprehension(_ name: String, _ range: Expression, _ arguments: [Expression])
        throws(CompilationFailure) -> Comprehension?
    {
        guard let kind = Comprehension.Kind(rawValue: name == "exists_one" ? "existsOne" : name), kind != .bind else {
            return nil
        }
        let variableCount: Int
        switch (kind, arguments.count) {
        case (.all, 2), (.exists, 2), (.existsOne, 2), (.map, 2), (.map, 3), (.filter, 2), (.optMap, 2),
            (.optFlatMap, 2), (.sortBy, 2):
            variableCount = 1
        case (.all, 3), (.exists, 3), (.existsOne, 3), (.transformList, 3), (.transformList, 4), (.transformMap, 3),
            (.transformMap, 4), (.transformMapEntry, 3), (.transformMapEntry, 4):
            variableCount = 2
        default: return nil
        }
        var variables: [String] = []
        for argument in arguments.prefix(variableCount) {
            guard case .identifier(let name) = argument.kind else {
                throw CompilationFailure("argument is not an identifier", at: argument.offset)
            }
            variables.append(name)
        }
        let rest = arguments.dropFirst(variableCount)
        guard let body = rest.last else { return nil }
        return Comprehension(
            kind: kind, range: range, variables: variables,
            condition: rest.count == 2 ? rest.first : nil, body: body)
    }
}
