public import CSchedulerABI

extension StrategyInput {
    /// The capability that ``load(_:_:)`` needs.
    public static var readsUsage: UInt64 { MARTLET_READS_USAGE }

    /// The fraction of a node's resource that it would use with the pod. At most 10.
    @inline(__always)
    public func load(_ resource: Resource, _ node: Int) -> Double {
        let capacity: Int64 = allocatable(resource, node)
        guard capacity > 0 else { return 0 }
        let used: Double =
            unsafe Double(all.used[resource.rawValue * stride + node]) + Double(pod.expected_usage[resource.rawValue])
        return min(max(used / Double(capacity), 0), 10)
    }
}
