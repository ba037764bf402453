/// How the scores of Kubernetes' plugins are computed and how much each counts, from 0 on. The defaults are those of
/// Kubernetes' default profile.
public struct ScoreWeights: Hashable, Sendable {
    /// NodeResourcesFit, whose default strategy has this name.
    public var leastAllocated: Int32 = 1
    public var balancedAllocation: Int32 = 1
    public var podTopologySpread: Int32 = 2
    public var interPodAffinity: Int32 = 2
    public var nodeAffinity: Int32 = 2
    public var taintToleration: Int32 = 3
    public var imageLocality: Int32 = 1
    public var dynamicResources: Int32 = 2

    /// How NodeResourcesFit scores a node.
    public var resources = ResourceScoring()
    /// What the required affinity of a pod on a node adds to the score of a pod that matches it, from 0 to 100.
    public var requiredAffinity: Int32 = 1

    public init() {}
}

/// One part of a node's score, for users. The score is the sum of weight x normalized.
public struct ScorePart: Equatable, Sendable {
    public var name: String
    public var weight: Int
    public var raw: Int
    /// From 0 to 100.
    public var normalized: Int

    public init(name: String, weight: Int, raw: Int, normalized: Int) {
        self.name = name
        self.weight = weight
        self.raw = raw
        self.normalized = normalized
    }
}
