import APIErrors
import Kubernetes
import SchedulerEngine
import Wire

extension PlanOptions {
    /// - Parameter path: The field that errors name.
    /// - Throws: 422 for an invalid option.
    package init(_ spec: MartletSchedulingV1.PlanOptions?, at path: String = "options") throws(APIError) {
        self.init()
        survivesNodeLoss = spec?.surviveNodeLoss ?? (spec?.balance != true)
        guard let spec else { return }
        if let problem = spec.problems.first {
            throw .invalid("\(path).\(problem.field)", "\"\(problem.value)\"", "must be \(problem.expected)")
        }
        nodes = Self.selector(spec.nodeSelector)
        namespaces = Self.selector(spec.namespaceSelector)
        pods = Self.selector(spec.podSelector)
        ageSecondsMin = spec.ageSecondsMin ?? 0
        headroomPercent = spec.headroomPercent ?? 0
        balances = spec.balance
        usagePercentMax = spec.maxUsagePercent ?? usagePercentMax
        permissions = Set(spec.allow.compactMap(Permission.init))
    }

    private static func selector(_ selector: MetaV1.LabelSelector?) -> EngineSelector {
        EngineSelector(selector.map { requirements(of: $0) } ?? [])
    }
}
