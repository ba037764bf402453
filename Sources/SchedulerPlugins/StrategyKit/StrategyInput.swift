public import CSchedulerABI

/// The input of a strategy: one class of pods, and all nodes.
///
/// The host owns the arrays, which are valid until the call ends. Use only indices from ``nodes``, because the
/// interface guarantees no other length.
@safe public struct StrategyInput {
    let all: martlet_nodes
    let pod: martlet_pod
    let stride: Int

    public init(_ nodes: UnsafePointer<martlet_nodes>, _ pod: UnsafePointer<martlet_pod>) {
        unsafe all = nodes.pointee
        unsafe self.pod = pod.pointee
        unsafe stride = Int(all.node_stride)
    }

    /// The indices of nodes. Only feasible nodes count.
    @inline(__always)
    public var nodes: Range<Int> { unsafe 0..<Int(all.node_count) }

    @inline(__always)
    public func isFeasible(_ node: Int) -> Bool { unsafe pod.feasible[node] != 0 }

    public enum Resource: Int {
        case cpu = 0
        case memory = 1
    }

    @inline(__always)
    public func allocatable(_ resource: Resource, _ node: Int) -> Int64 {
        unsafe all.allocatable[resource.rawValue * stride + node]
    }

    /// The sum of the requests of the node's pods.
    @inline(__always)
    public func requested(_ resource: Resource, _ node: Int) -> Int64 {
        unsafe all.requested[resource.rawValue * stride + node]
    }

    /// The pod's request.
    @inline(__always)
    public func request(_ resource: Resource) -> Int64 {
        unsafe pod.requests[resource.rawValue]
    }

    /// The requests of the node's pods and this pod, where a container without a request counts with a default.
    /// Saturates, as the host's sums do.
    @inline(__always)
    public func scoringTotal(_ resource: Resource, _ node: Int) -> Int64 {
        let (sum, overflows) = unsafe all.scoring_requested[resource.rawValue * stride + node]
            .addingReportingOverflow(pod.scoring_requests[resource.rawValue])
        return overflows ? .max : sum
    }

    /// Number of pods on the node.
    @inline(__always)
    public func podCount(_ node: Int) -> Int64 {
        unsafe all.requested[Int(MARTLET_RESOURCE_PODS) * stride + node]
    }

    /// Number of pods on the node that can run on no other, such as those of a DaemonSet.
    @inline(__always)
    public func tiedPodCount(_ node: Int) -> Int64 {
        unsafe all.tied_pods.map { unsafe Int64($0[node]) } ?? 0
    }

    @inline(__always)
    public var prefersNodes: Bool { unsafe pod.preferred_affinity != nil }

    /// Sum of the weights of the preferred node affinity terms that the node matches.
    @inline(__always)
    public func preference(_ node: Int) -> Int64 {
        unsafe pod.preferred_affinity.map { unsafe Int64($0[node]) } ?? 0
    }

    @inline(__always)
    public var avoidsTaints: Bool { unsafe pod.avoided_taints != nil }

    /// Number of the node's PreferNoSchedule taints that the pod does not tolerate.
    @inline(__always)
    public func avoidedTaints(_ node: Int) -> Int64 {
        unsafe pod.avoided_taints.map { unsafe Int64($0[node]) } ?? 0
    }

    @inline(__always)
    public var hasOwner: Bool { unsafe pod.owner_pods != nil }

    /// Number of pods on the node with the same controller.
    @inline(__always)
    public func ownerPods(_ node: Int) -> Int64 {
        unsafe pod.owner_pods.map { unsafe Int64($0[node]) } ?? 0
    }

    @inline(__always)
    public var hasGroup: Bool { unsafe pod.group_pods != nil }

    /// Number of pods on the node with the same services and controllers.
    @inline(__always)
    public func groupPods(_ node: Int) -> Int64 {
        unsafe pod.group_pods.map { unsafe Int64($0[node]) } ?? 0
    }

    /// The notes stored with the last scores of this class, one for each node.
    @unsafe @inline(__always)
    var notes: UnsafeMutablePointer<Int32> {
        // The interface guarantees that it is not NULL.
        unsafe pod.notes.unsafelyUnwrapped
    }

    /// Number of preferred spread constraints.
    @inline(__always)
    public var spreadCount: Int { unsafe Int(pod.spread_count) }

    /// The spread constraint at `index`.
    @inline(__always)
    public func spread(_ index: Int) -> Spread {
        // The interface guarantees spread_count pointers that are not NULL.
        unsafe Spread(pod.spreads[index].unsafelyUnwrapped.pointee)
    }

    /// A preferred constraint to spread matching pods over the domains of a topology.
    @safe public struct Spread {
        private let spread: martlet_spread

        fileprivate init(_ spread: martlet_spread) { unsafe self.spread = spread }

        @inline(__always)
        public var podWeight: Double { unsafe spread.pod_weight }
        @inline(__always)
        public var skewMax: Int32 { unsafe spread.skew_max }

        /// Number of matching pods in the node's domain; nil if the node is in none.
        @inline(__always)
        public func pods(around node: Int) -> Int32? {
            guard let domains = unsafe spread.domain_of_node else {
                return unsafe spread.pods_in_domain[node]
            }
            let domain = unsafe Int(domains[node])
            return domain < 0 ? nil : unsafe spread.pods_in_domain[domain]
        }
    }
}
