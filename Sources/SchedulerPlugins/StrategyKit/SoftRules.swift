public import CSchedulerABI

/// The parts of a score for the pod's soft rules, which the host has scored from 0 to 100.
public struct SoftRules {
    public var podTopologySpread: Int64
    public var interPodAffinity: Int64
    public var nodeAffinity: Int64
    public var taintToleration: Int64
    private let devices: Int64
    /// Each rule counts so many times its weight.
    public var factor: Int64

    /// - Parameters:
    ///   - weight: The default of each rule. Taints count half as much again, as in kube-scheduler.
    ///   - factor: Each rule counts so many times its weight.
    public init(weight: Int64, factor: Int64) {
        podTopologySpread = weight
        interPodAffinity = weight
        nodeAffinity = weight
        taintToleration = 3 * weight / 2
        devices = weight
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

    @inline(__always)
    public func forEachPart(_ node: Int, _ input: StrategyInput, _ body: (Part) -> Void) {
        func part(_ name: StaticString, _ weight: Int64, _ scores: UnsafePointer<Int32>?) {
            guard let scores = unsafe scores else { return }
            let score = unsafe Int64(scores[node])
            body(Part(name, weight: weight * factor, raw: score, normalized: score))
        }
        unsafe part("PodTopologySpread", podTopologySpread, input.pod.spread_scores)
        unsafe part("InterPodAffinity", interPodAffinity, input.pod.pod_affinity_scores)
        unsafe part("NodeAffinity", nodeAffinity, input.pod.node_affinity_scores)
        unsafe part("TaintToleration", taintToleration, input.pod.taint_scores)
        unsafe part("DynamicResources", devices, input.pod.device_scores)
    }
}

extension StrategyInput {
    /// Whether ``SoftRules`` has a part for the pod.
    @inline(__always)
    public var hasSoftRules: Bool {
        unsafe pod.spread_scores != nil || pod.pod_affinity_scores != nil || pod.node_affinity_scores != nil
            || pod.taint_scores != nil || pod.device_scores != nil
    }

    /// Whether the pod has spread constraints of its own that are only preferences.
    @inline(__always)
    public var prefersSpread: Bool { unsafe pod.spread_scores != nil }

    /// The node that would have more than two thirds of the workload's replicas with this pod.
    @inline(__always)
    public var crowdedNode: Int? { unsafe pod.crowded_node >= 0 ? Int(pod.crowded_node) : nil }

    /// Whether the pod's controller is a ReplicaSet, StatefulSet or ReplicationController.
    @inline(__always)
    public var isReplica: Bool { unsafe pod.is_replica != 0 }
}
