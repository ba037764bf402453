/// A function or operator of expressions.
///
/// The checker uses its signatures. The implementation inspects the values, because the types of arguments may be
/// unknown before the evaluation.
final class Function: Sendable {
    typealias Evaluate = @Sendable ([CELValue]) throws(EvaluationError) -> CELValue

    struct Overload: Sendable {
        /// Called as `a.f(b)`; the first argument is `a`.
        let isMember: Bool
        let arguments: [CELType]
        let result: CELType
    }

    let name: String
    let overloads: [Overload]
    let evaluate: Evaluate

    init(name: String, overloads: [Overload], evaluate: @escaping Evaluate) {
        self.name = name
        self.overloads = overloads
        self.evaluate = evaluate
    }

    /// All functions by name.
    static let all: [String: Function] = {
        let libraries: [Library] = [
            .operators, .conversions, .strings, .lists, .times, .optionals, .network, .quantities, .authorization,
        ]
        var overloads: [String: [Overload]] = [:]
        var bodies: [String: [Evaluate]] = [:]
        for library in libraries {
            for (name, overload) in Signature.all(in: library.signatures) {
                overloads[name, default: []].append(overload)
            }
            for (name, evaluate) in library.functions { bodies[name, default: []].append(evaluate) }
        }
        return Dictionary(
            uniqueKeysWithValues: overloads.map { name, overloads -> (String, Function) in
                guard let bodies = bodies[name] else { preconditionFailure("\(name) has signatures and does nothing") }
                return (
                    name,
                    Function(name: name, overloads: overloads) { (arguments) throws(EvaluationError) in
                        for evaluate in bodies.dropLast() {
                            do throws(EvaluationError) { return try evaluate(arguments) } catch {
                                if error != .noSuchOverload { throw error }
                            }
                        }
                        guard let last = bodies.last else { throw .noSuchOverload }
                        return try last(arguments)
                    }
                )
            })
    }()
}

/// A group of related functions. Several libraries can have a function with the same name for different types.
struct Library: Sendable {
    /// A line for each signature: `size(string) int`, or `.size(string) int` for `text.size()`.
    let signatures: String
    let functions: [String: Function.Evaluate]
}

/// Parses the signatures of a ``Library``. Traps on an invalid one, which is a programming error in a constant table.
private struct Signature {
    private var rest: Substring

    static func all(in text: String) -> [(String, Function.Overload)] {
        text.split(separator: "\n").map { line in
            var reader = Signature(rest: line)
            return reader.overload()
        }
    }

    private mutating func overload() -> (String, Function.Overload) {
        let isMember = rest.first == "."
        if isMember { rest.removeFirst() }
        let name = String(take { $0 != "(" })
        rest.removeFirst()
        var arguments: [CELType] = []
        while rest.first != ")" { arguments.append(type()) }
        rest = rest.dropFirst(2)
        return (name, Function.Overload(isMember: isMember, arguments: arguments, result: type()))
    }

    private mutating func take(while isPart: (Character) -> Bool) -> Substring {
        let part = rest.prefix(while: isPart)
        rest = rest.dropFirst(part.count)
        return part
    }

    /// Parses a type, and the comma after it.
    private mutating func type() -> CELType {
        let name = take { $0.isLetter }
        var inner: [CELType] = []
        if rest.first == "(" {
            rest.removeFirst()
            while rest.first != ")" { inner.append(type()) }
            rest.removeFirst()
        }
        _ = take { $0 == "," || $0 == " " }
        switch (name, inner.count) {
        case ("list", 1): return .list(inner[0])
        case ("map", 2): return .map(inner[0], inner[1])
        case ("optional", 1): return .optional(inner[0])
        case ("type", 1): return .type(inner[0])
        case ("A", 0), ("B", 0): return .parameter(String(name))
        default:
            guard inner.isEmpty, let type = Self.plain[String(name)] else { preconditionFailure("no type \(name)") }
            return type
        }
    }

    private static let plain: [String: CELType] = [
        "dyn": .dyn, "null": .null, "bool": .bool, "int": .int, "uint": .uint, "double": .double, "string": .string,
        "bytes": .bytes, "duration": .duration, "timestamp": .timestamp, "quantity": .opaque(.quantity),
        "url": .opaque(.url), "ip": .opaque(.ip), "cidr": .opaque(.cidr), "semver": .opaque(.semver),
        "format": .opaque(.format), "authorizer": .opaque(.authorizer), "pathCheck": .opaque(.pathCheck),
        "groupCheck": .opaque(.groupCheck), "resourceCheck": .opaque(.resourceCheck), "decision": .opaque(.decision),
    ]
}
