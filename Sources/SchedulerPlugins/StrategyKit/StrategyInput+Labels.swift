public import CSchedulerABI

// The labels that a strategy has selected, by their index.

extension StrategyInput {
    /// The value of a node's label; nil if it has none, or one that is not a number.
    @inline(__always)
    public func number(ofLabel index: Int, _ node: Int) -> Double? {
        guard unsafe index < all.label_count, let label = unsafe all.labels[index]?.pointee else { return nil }
        let value = unsafe Int(label.value_of_node[node])
        guard value >= 0 else { return nil }
        let number = unsafe label.numbers[value]
        return number.isNaN ? nil : number
    }

    /// The first of the selected labels that the pod has.
    public var firstPodLabel: Int? {
        (0..<Int(unsafe pod.label_count)).first { unsafe pod.labels[$0]?.pointee.value != nil }
    }

    /// Number of pods on the node that have the pod's namespace and its value of a label.
    @inline(__always)
    public func pods(withLabel index: Int, _ node: Int) -> Int64 {
        unsafe Int64(pod.labels[index]?.pointee.pods_on_node?[node] ?? 0)
    }

    public var zoneCount: Int { unsafe Int(all.zone_count) }

    @inline(__always)
    public func zone(of node: Int) -> Int? {
        let zone = unsafe Int(all.zone_of_node[node])
        return zone < 0 ? nil : zone
    }
}
