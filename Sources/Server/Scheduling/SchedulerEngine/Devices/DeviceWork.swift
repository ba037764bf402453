/// The work of finding devices for one pod on all nodes, during which other pods wait.
///
/// A step takes about 100 ns, like a step of a request's budget.
struct DeviceWork {
    static let stepsMax: Int = 10_000_000
    /// Does not count, so that the limit for ordinary claims does not depend on the size of the cluster.
    static let freeStepsPerNode: Int = 20_000
    /// For repeating a search that has succeeded.
    static let unlimited: DeviceWork = DeviceWork(steps: .min)

    var steps: Int = 0

    var isExceeded: Bool { steps > Self.stepsMax }

    mutating func endNode() {
        if !isExceeded { steps = max(0, steps - Self.freeStepsPerNode) }
    }

    mutating func spend(_ more: Int) throws(DeviceFailure) {
        steps += more
        guard isExceeded else { return }
        throw DeviceFailure(
            nil,
            "the pod exceeds the scheduler's limit of \(Self.stepsMax) steps to find devices, so simplify its claims")
    }
}
