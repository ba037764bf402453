import ArgumentParser
import Kubernetes
import Wire

/// The flags that correspond to `spec.consolidate` of a SchedulingSimulation.
struct PlanFlags: ParsableArguments {
    private static let permissions: String = MartletSchedulingV1.PlanOptions.permissions.joined(separator: ", ")

    /// Those that the short help of `martlet rebalance` shows too.
    struct Basic: ParsableArguments {
        @Option(help: ArgumentHelp("Move pods only from and to nodes with these labels.", valueName: "selector"))
        var nodeSelector: String?
        @Option(
            help: ArgumentHelp(
                "Measured CPU or memory usage above which a node is overloaded. Moves keep their targets up to ten points "
                    + "below it. (default: 80)", valueName: "percent"))
        var maxUsagePercent: Int?
        @Option(
            help: ArgumentHelp(
                "Also plan these moves: \(PlanFlags.permissions). Takes a comma-separated list.", valueName: "moves"))
        var allow: [String] = []

        var isSet: Bool { nodeSelector != nil || maxUsagePercent != nil || !allow.isEmpty }
    }

    @Option(help: ArgumentHelp("Maximum number of moves in a plan. (default: no limit)", valueName: "n"))
    var maxEvictions: Int32?
    @Option(help: ArgumentHelp("Move only pods in namespaces with these labels.", valueName: "selector"))
    var namespaceSelector: String?
    @Option(help: ArgumentHelp("Move only pods with these labels.", valueName: "selector"))
    var podSelector: String?
    @Option(help: ArgumentHelp("Leave younger pods and nodes alone, such as 30m.", valueName: "duration"))
    var minAge: String?
    @Option(
        help: ArgumentHelp("Part of each target's CPU and memory that stays free. (default: 0)", valueName: "percent"))
    var headroomPercent: Int?
    @Flag(
        inversion: .prefixedNo,
        help:
            "Keep room for the pods of any one node on the others that stay in use. (default: when a plan frees nodes, except where advise compares strategies)"
    )
    var surviveNodeLoss: Bool?

    var isSet: Bool {
        maxEvictions != nil || headroomPercent != nil || surviveNodeLoss != nil
            || [namespaceSelector, podSelector, minAge].contains { $0 != nil }
    }

    func spec(_ basic: Basic, survivingByDefault: Bool = false) throws -> MartletSchedulingV1.ConsolidationSpec {
        if let maxEvictions, maxEvictions < 0 { throw ValidationError("--max-evictions must not be negative") }
        var options = MartletSchedulingV1.PlanOptions()
        options.nodeSelector = try Self.selector(basic.nodeSelector, flag: "--node-selector")
        options.namespaceSelector = try Self.selector(namespaceSelector, flag: "--namespace-selector")
        options.podSelector = try Self.selector(podSelector, flag: "--pod-selector")
        options.minAge = minAge
        options.headroomPercent = headroomPercent
        options.maxUsagePercent = basic.maxUsagePercent
        options.surviveNodeLoss = surviveNodeLoss ?? survivingByDefault
        options.allow = basic.allow.flatMap { $0.split(separator: ",") }.map { String($0) }
        if let problem = options.problems.first {
            let flag: String = problem.field.runes.map { $0.isUppercase ? "-\($0.lowercased())" : "\($0)" }.joined()
            throw ValidationError("--\(flag) takes \(problem.expected), not \(problem.value)")
        }
        return MartletSchedulingV1.ConsolidationSpec {
            $0.maxEvictions = maxEvictions.map { Int($0) }
            $0.options = options
        }
    }

    static func selector(_ text: String?, flag: String) throws -> MetaV1.LabelSelector? {
        guard let text else { return nil }
        let parsed: Wire.LabelSelector
        do throws(SelectorError) { parsed = try Wire.LabelSelector(parsing: text) } catch {
            throw ValidationError("\(flag) takes a label selector such as pool=general: \(error)")
        }
        var selector = MetaV1.LabelSelector()
        selector.matchExpressions = try parsed.requirements.map { requirement in
            var expression = MetaV1.LabelSelectorRequirement()
            expression.key = requirement.key
            expression.values = requirement.values
            switch requirement.operator {
            case .equals, .doubleEquals, .isIn: expression.operator = "In"
            case .notEquals, .isNotIn: expression.operator = "NotIn"
            case .exists: expression.operator = "Exists"
            case .doesNotExist: expression.operator = "DoesNotExist"
            case .greaterThan, .lessThan:
                throw ValidationError("\(flag) cannot compare numbers: list the values with in")
            }
            return expression
        }
        return selector
    }
}
