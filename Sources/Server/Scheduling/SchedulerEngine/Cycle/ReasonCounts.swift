/// Reasons against nodes, and for how many nodes each holds, in Kubernetes' format.
struct ReasonCounts {
    private var counts: [String: Int] = [:]

    var isEmpty: Bool { counts.isEmpty }

    mutating func add(_ reason: String, nodes: Int = 1) { counts[reason, default: 0] += nodes }

    /// `1 Insufficient cpu, 2 node(s) were unschedulable`
    var text: String { counts.map { "\($0.value) \($0.key)" }.sorted().joined(separator: ", ") }
}
