internal import CEL
internal import Synchronization
internal import Wire

/// A compiled rule of a schema.
struct CompiledRule: Sendable {
    let source: SchemaRule
    let program: Result<Program, CompilationError>
    let usesOldSelf: Bool
    /// Computes the message; nil if the rule has no valid messageExpression.
    let messageProgram: Program?
    let messageError: CompilationError?
    /// The path of errors, relative to the value.
    let fieldPath: String?

    init(_ source: SchemaRule, _ environment: Environment, _ node: SchemaNode) {
        self.source = source
        do { program = .success(try Program(source.rule, in: environment)) } catch { program = .failure(error) }
        usesOldSelf =
            if case .success(let program) = program { program.usedVariables.contains("oldSelf") } else { false }
        (messageProgram, messageError) = Self.compile(source.messageExpression, environment)
        fieldPath = source.fieldPath.isEmpty ? nil : String(source.fieldPath.drop { $0 == "." })
    }

    private static func compile(_ text: String, _ environment: Environment) -> (Program?, CompilationError?) {
        if text.isEmpty { return (nil, nil) }
        do { return (try Program(text, in: environment), nil) } catch { return (nil, error) }
    }

    /// The rule's text in errors.
    var shown: String { source.message.isEmpty ? source.rule.trimmed : source.message.trimmed }
    /// The message if no expression computes one.
    var message: String { source.message.isEmpty ? "failed rule: \(source.rule.trimmed)" : source.message.trimmed }
}

/// The rules of a schema, compiled on first use.
final class CompiledRules: Sendable {
    private struct Key: Hashable {
        let node: SchemaNode
        let isResource: Bool
    }

    private let known = Mutex<[Key: [CompiledRule]]>([:])

    func rules(of node: SchemaNode, isResource: Bool) -> [CompiledRule] {
        let sources = node.rules
        if sources.isEmpty { return [] }
        let key = Key(node: node, isResource: isResource)
        if let rules = known.withLock({ $0[key] }) { return rules }
        var rules: [CompiledRule] = []
        for source in sources where !source.rule.trimmed.isEmpty {
            guard Budget.spend(steps: 100) else { return [] }
            rules.append(CompiledRule(source, Self.environment(node, isResource: isResource, source), node))
        }
        if Budget.spend() { known.withLock { $0[key] = rules } }
        return rules
    }

    /// Returns the variables of a rule: the value, and the old one in an update.
    static func environment(_ node: SchemaNode, isResource: Bool, _ rule: SchemaRule) -> Environment {
        let type = CELType(of: node, isResource: isResource) ?? .dyn
        return Environment(
            variables: ["self": type, "oldSelf": rule.optionalOldSelf == true ? .optional(type) : type],
            shape: Shape(node, isResource: isResource))
    }
}

extension SchemaNode {
    /// `x-kubernetes-validations`.
    var rules: [SchemaRule] {
        for case .rules(let rules) in keywords { return rules }
        return []
    }
}
