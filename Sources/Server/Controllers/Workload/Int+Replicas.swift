import Wire

extension Int {
    /// A computed number of replicas, rounded toward zero and limited to what a workload can have.
    init(replicas: Double) { self.init(Int32(clamping: Swift.max(SaturatingInt(replicas), 0))) }
}
