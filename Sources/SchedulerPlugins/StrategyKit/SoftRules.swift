public import CSchedulerABI

/// The parts of a score for the pod's soft rules, which the host has scored from 0 to 100.
public struct SoftRules {
    public var podTopologySpread: Int64
    public var interPodAffinity: Int64
    public var nodeAffinity: Int64 = 20
    public var taintToleration: Int64 = 30
    /// The two rules between pods count so many times their weight.
    private let factor: Int64
    private static var devices: Int64 { 20 }

    public init(podTopologySpread: Int64, interPodAffinity: Int64, factor: Int64) {
        self.podTopologySpread = podTopologySpread
        self.interPodAffinity = interPodAffinity
        self.factor = factor
    }

    /// Sets a weight. - Returns: false if the name is unknown.
    public mutating func set(_ name: ConfigName, to value: Int64) -> Bool {
        if name.is("podTopologySpread") {
            podTopologySpread = value
        } else if name.is("interPodAffinity") {
            interPodAffinity = value
        } else if name.is("nodeAffinity") {
            nodeAffinity = value
        } else if name.is("taintToleration") {
            taintToleration = value
        } else {
            return false
        }
        return true
    }

    /// - Parameter replicasApart: The weight of avoiding the node that has most of the workload's replicas.
    @inline(__always)
    public func forEachPart(_ node: Int, _ input: StrategyInput, replicasApart: Int64, _ body: (Part) -> Void) {
        func part(_ name: StaticString, _ weight: Int64, _ scores: UnsafePointer<Int32>?) {
            guard let scores = unsafe scores else { return }
            let score = unsafe Int64(scores[node])
            body(Part(name, weight: weight, raw: score, normalized: score))
        }
        unsafe part("PodTopologySpread", podTopologySpread * factor, input.pod.spread_scores)
        unsafe part("InterPodAffinity", interPodAffinity * factor, input.pod.pod_affinity_scores)
        unsafe part("NodeAffinity", nodeAffinity, input.pod.node_affinity_scores)
        unsafe part("TaintToleration", taintToleration, input.pod.taint_scores)
        unsafe part("DynamicResources", Self.devices, input.pod.device_scores)
        let crowded = unsafe Int(input.pod.crowded_node)
        guard crowded >= 0, replicasApart > 0 else { return }
        body(Part("ReplicasApart", weight: replicasApart, raw: input.ownerPods(node), normalized: node == crowded ? 0 : 100))
    }
}

extension StrategyInput {
    /// Whether ``SoftRules`` has a part for the pod.
    @inline(__always)
    public var hasSoftRules: Bool {
        unsafe pod.crowded_node >= 0 || pod.spread_scores != nil || pod.pod_affinity_scores != nil
            || pod.node_affinity_scores != nil || pod.taint_scores != nil || pod.device_scores != nil
    }

    /// Whether the pod's controller is a ReplicaSet, StatefulSet or ReplicationController.
    @inline(__always)
    public var isReplica: Bool { unsafe pod.is_replica != 0 }
}
