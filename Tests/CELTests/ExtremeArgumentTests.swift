import Testing
import Wire

@testable import CEL

/// The calls come from the tables of functions and macros, so a new one is tested too.
@Suite("No argument ends the process") struct ExtremeArgumentTests {
    @Test("of a function", arguments: Function.all.keys.sorted())
    func function(name: String) throws {
        for overload in try #require(Function.all[name]).overloads {
            try Self.exercise(overload.arguments) { Self.call(name, isMember: overload.isMember, $0) }
        }
    }

    @Test("of a macro", arguments: Comprehension.Kind.allCases.map(\.rawValue))
    func macro(name: String) throws {
        let item = CELType.parameter("A")
        let containers: [CELType] = [.list(item), .map(.parameter("B"), item)]
        let (ranges, bodies): ([CELType], [String]) =
            switch try #require(Comprehension.Kind(rawValue: name)) {
            case .all, .exists, .existsOne: (containers, ["v, v == v", "k, v, k != dyn(v)"])
            case .filter: (containers, ["v, v == v"])
            case .map: (containers, ["v, v", "v, v == v, [v]"])
            case .transformList, .transformMap: (containers, ["k, v, v", "k, v, v == v, k"])
            case .transformMapEntry: (containers, ["k, v, {dyn(v): k}", "k, v, v == v, {k: v}"])
            case .sortBy: ([.list(item)], ["v, v"])
            case .optMap: ([.optional(item)], ["v, v"])
            case .optFlatMap: ([.optional(item)], ["v, optional.of(v)"])
            case .bind: ([item], ["[v, v]"])
            }
        for range in ranges {
            for body in bodies {
                try Self.exercise([range]) {
                    name == "bind" ? "cel.bind(v, \($0[0]), \(body))" : "(\($0[0])).\(name)(\(body))"
                }
            }
        }
    }

    @Test("of a clause of format", arguments: ["s", "d", "f", "e", "b", "o", "x", "X"])
    func format(clause: String) throws {
        for precision in ["", ".0", ".2147483648", ".9223372036854775807", ".9223372036854775808"] {
            try Self.exercise([.dyn]) { "'%\(precision)\(clause)'.format([\($0[0])])" }
        }
    }

    @Test("in the variables of a policy, whose costs add up")
    func policy() {
        var compiler = PolicyCompiler(hasVariables: true)
        for name in ["a", "b"] { _ = compiler.declare(name, "lists.range(9223372036854775807).size() > 0") }
        let condition = compiler.compile("variables.a || variables.b", .condition)
        let input = ExpressionInput([:], variables: compiler.variables)
        var budget: Int = AdmissionExpression.budget
        #expect(throws: AdmissionExpression.Failure.overBudget) { try condition.value(input, budget: &budget) }
    }

    // MARK: Calls

    private static func call(_ name: String, isMember: Bool, _ arguments: [String]) -> String {
        let operands: [String] = arguments.map { "(\($0))" }
        if isMember { return "\(operands[0]).\(name)(\(operands.dropFirst().joined(separator: ", ")))" }
        // An operator has an underscore for each operand.
        let parts: [Substring] = (name == "@in" ? "_ in _" : name).split(
            separator: "_", omittingEmptySubsequences: false)
        guard parts.count > 1 else { return "\(name)(\(operands.joined(separator: ", ")))" }
        return zip(parts, operands + [""]).map { String($0) + $1 }.joined()
    }

    private static let authorizer: [String: CELValue] = [
        "authorizer": .authorization(AuthorizationQuestion { _ in AuthorizationDecision(isAllowed: true) })
    ]

    private static func compile(_ source: String, _ types: [CELType] = [], shape: Shape? = nil) throws -> Program {
        var environment = Environment(variables: ["authorizer": .opaque(.authorizer)], shape: shape)
        for (index, type) in types.enumerated() { environment.variables["a\(index)"] = type }
        environment.allowsPatches = true
        environment.allowsBindings = true
        return try Program(source, in: environment)
    }

    /// Compiles and runs a call with its arguments as variables, as literals, and as values of the wrong types.
    private static func exercise(_ parameters: [CELType], _ call: ([String]) -> String) throws {
        let source: String = call(parameters.indices.map { "a\($0)" })
        let instances: Set<[CELType]> = Set(ExtremeValues.typeArguments.map { a in parameters.map { $0.with(a) } })
        for types in instances {
            let program: Program = try compile(source, types)
            for countMax in [0, UInt64.max] {
                let item = Shape(countMax: countMax)
                _ = try compile(source, types, shape: Shape(countMax: countMax, keys: item, items: item))
            }
            // The first values of each type are the most extreme ones.
            let choices: [[Argument]] = try types.map { type in
                Array(try arguments(of: type).prefix(types.count > 2 ? 6 : .max))
            }
            for arguments in combinations(choices) {
                run(program, arguments, hasItsType: true)
                // The checker rejects some literals, such as an invalid pattern.
                guard let literal = try? compile(call(arguments.map(\.source))) else { continue }
                _ = literal.errorInNewRule
                run(literal, [], hasItsType: true)
            }
        }
        let dynamic: Program = try compile(source, parameters.map { _ in .dyn })
        let usual: [Argument] = try parameters.map { try arguments(of: $0.with(.int))[0] }
        let all: [Argument] = try arguments(of: .dyn)
        for index in usual.indices {
            for argument in all {
                var arguments: [Argument] = usual
                arguments[index] = argument
                run(dynamic, arguments, hasItsType: false)
            }
        }
    }

    private static func run(_ program: Program, _ arguments: [Argument], hasItsType: Bool) {
        var variables: [String: CELValue] = authorizer
        for (index, argument) in arguments.enumerated() { variables["a\(index)"] = argument.value }
        var cost: Int = 0
        let result: CELValue? = try? program.run(variables, cost: &cost)
        #expect(cost >= 0 && cost <= UInt32.max, "\(program.source) with \(arguments.map(\.source))")
        guard let result, hasItsType, program.type != .dyn else { return }
        #expect(result.type.plainName == program.type.plainName, "\(program.source) with \(arguments.map(\.source))")
    }

    // MARK: Arguments

    private struct Argument {
        let source: String
        let value: CELValue
    }

    private static func arguments(of type: CELType) throws -> [Argument] {
        try ExtremeValues.of(type).map { source in
            var cost: Int = 0
            return Argument(source: source, value: try compile(source).run(authorizer, cost: &cost))
        }
    }

    private static func combinations(_ choices: [[Argument]]) -> [[Argument]] {
        var all: [[Argument]] = [[]]
        for next in choices { all = all.flatMap { chosen in next.map { chosen + [$0] } } }
        return all
    }
}

/// Expressions for the extreme values of each type.
private enum ExtremeValues {
    /// What the type parameter `A` of a signature stands for.
    static let typeArguments: [CELType] = [.int, .uint, .double, .string, .opaque(.quantity)]

    private static let numbers: [String] = [
        "-9223372036854775808", "9223372036854775807", "0", "-1", "1", "2147483648",
    ]
    private static let quantities: [String] = [
        "1000e1073741824", "-1e-1073741824", "0e-1073741824", "-9223372036854775808", "9223372036854775807", "-16Ei",
        "999999999999999999E", "1n", String(repeating: "9", count: 50),
    ]
    private static let durations: [String] = ["2562047h47m16.854775807s", "-2562047h47m16.854775808s", "0s", "-1ns"]
    private static let times: [String] = ["9999-12-31T23:59:59.999999999+24:00", "0001-01-01T00:00:00-24:00"]
    private static let versions: [String] = ["9223372036854775807.0.0-99999999999999999999", "0.0.0-0"]
    private static let addresses: [String] = ["0.0.0.0", "255.255.255.255", "::", "ffff::ffff"]
    private static let ranges: [String] = ["0.0.0.0/0", "255.255.255.255/32", "::/0", "ffff::ffff/128"]
    private static let urls: [String] = ["/", "https://[::1]:99999999999999999999/%ff?%ff=&&"]
    /// Texts for the functions that parse a number in one.
    private static let texts: [String] = [
        "", "a", "aaa", "\\u0000\\u0301\\U0010ffff", String(repeating: "a", count: 200), "%", "-9223372036854775808",
        "18446744073709551616", "1e9223372036854775807", "-0x1p99999999999",
        "-9223372036854775808:-9223372036854775808",
        "a{9223372036854775807}", "(a*){1000}", "9223372036854775808h", "0.\(String(repeating: "0", count: 400))1h",
        "18446744073709551616.0.0", "::/-9223372036854775808", "0.0.0.0/256", "0000-01-01T00:00:00+24:60",
        quantities[0],
        durations[1], times[0], versions[0], ranges[3], urls[1],
    ]

    static func of(_ type: CELType) throws -> [String] {
        switch type {
        case .null: return ["null"]
        case .bool: return ["true", "false"]
        case .int: return numbers
        case .uint: return ["18446744073709551615u", "0u", "9223372036854775808u", "1u"]
        case .double:
            return [
                "0.0 / 0.0", "-1.0 / 0.0", "1.7976931348623157e308", "-9223372036854775808.0", "5e-324", "-0.0",
                "9223372036854775808.0", "18446744073709551616.0",
            ]
        case .string: return texts.map { "'\($0)'" }
        case .bytes: return ["b''", "b'\\xff\\x00'"]
        case .duration: return durations.map { "duration('\($0)')" }
        case .timestamp: return times.map { "timestamp('\($0)')" }
        case .opaque(let opaque): return of(opaque: opaque)
        case .optional(let value): return try of(value).map { "optional.of(\($0))" } + ["optional.none()"]
        case .list(let item):
            let items: [String] = Array(try of(item).prefix(item == .dyn ? .max : 6))
            return ["[\(items.joined(separator: ", "))]", "[]"] + items.prefix(6).map { "[\($0), \($0)]" }
        case .map(let key, let value):
            // Only some types can be keys.
            let keys: [String] = [.int, .uint, .string].contains(key) ? try of(key) : []
            return zip(keys.prefix(6), try of(value)).map { "{\($0): \($1)}" } + ["{}"]
        case .dyn:
            let others: [CELType] = [
                .null, .bool, .bytes, .duration, .timestamp, .list(.list(.int)), .map(.int, .double), .optional(.int),
                .opaque(.semver), .opaque(.cidr), .opaque(.url),
            ]
            var all: [String] = []
            for type in typeArguments + others { all += try of(type).prefix(4).map { "dyn(\($0))" } }
            return all
        default: throw MissingValues(type: type)
        }
    }

    private static func of(opaque type: CELType.OpaqueType) -> [String] {
        switch type {
        case .quantity: quantities.map { "quantity('\($0)')" }
        case .url: urls.map { "url('\($0)')" }
        case .ip: addresses.map { "ip('\($0)')" }
        case .cidr: ranges.map { "cidr('\($0)')" }
        case .semver: versions.map { "semver('\($0)')" }
        case .format: NamedFormat.all.keys.sorted().map { "format.\($0)()" }
        case .authorizer: ["authorizer"]
        case .pathCheck: ["authorizer.path('/')"]
        case .groupCheck: ["authorizer.group('')"]
        case .resourceCheck: ["authorizer.group('').resource('pods')"]
        case .decision: ["authorizer.path('/').check('get')"]
        }
    }

    /// A signature has a type for which ``of(_:)`` needs values.
    struct MissingValues: Error { let type: CELType }
}

extension CELType {
    /// Replaces the type parameter `A`. All others become `int`.
    fileprivate func with(_ a: CELType) -> CELType {
        switch self {
        case .parameter(let name): name == "A" ? a : .int
        case .list(let item): .list(item.with(a))
        case .map(let key, let value): .map(key.with(a), value.with(a))
        case .optional(let value): .optional(value.with(a))
        default: self
        }
    }
}
