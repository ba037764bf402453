/// A preference of pods that affects scores only.
enum SoftRule: Int, CaseIterable {
    case spread, podAffinity, nodeAffinity, taints, devices

    /// The name of Kubernetes' plugin.
    var name: String {
        switch self {
        case .spread: "PodTopologySpread"
        case .podAffinity: "InterPodAffinity"
        case .nodeAffinity: "NodeAffinity"
        case .taints: "TaintToleration"
        case .devices: FilterPlugin.dynamicResources.name
        }
    }

    func weight(_ weights: ScoreWeights) -> Int32 {
        switch self {
        case .spread: weights.podTopologySpread
        case .podAffinity: weights.interPodAffinity
        case .nodeAffinity: weights.nodeAffinity
        case .taints: weights.taintToleration
        case .devices: weights.dynamicResources
        }
    }
}
