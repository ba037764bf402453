/// How many attempts to schedule pods of one profile concerned each filter.
public struct PluginEvaluations: Equatable, Sendable {
    private var counts = [Int](repeating: 0, count: FilterPlugin.allCases.count)

    mutating func count(_ filters: [FilterPlugin]) {
        for filter in filters { counts[Int(filter.rawValue)] += 1 }
    }

    /// By the names of Kubernetes' plugins.
    public var byPlugin: [String: Int] {
        let found = FilterPlugin.allCases.map { ($0.name, counts[Int($0.rawValue)]) }
        return Dictionary(uniqueKeysWithValues: found.filter { $0.1 > 0 })
    }
}

/// The evaluations of a profile, which its classes of pods share.
final class EvaluationCounter {
    var evaluations = PluginEvaluations()
}
