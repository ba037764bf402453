public import CSchedulerABI

/// The input of a strategy: a class of pods, all nodes, and the changes since the last call.
///
/// Contains pointers to the engine's memory, which are valid only during the call.
@safe public struct StrategyInput {
    @unsafe public let nodes: UnsafePointer<martlet_nodes>
    @unsafe public let pod: UnsafePointer<martlet_pod>
    /// Number of node indices.
    public let nodeCount: Int
    /// The strategy writes one score for each node here. If `dirty` is not nil, it contains the last scores of
    /// this class.
    @unsafe public let scores: UnsafeMutablePointer<Int32>
    /// The nodes that changed since the last scores of this class; nil if all must be scored.
    public let dirty: [UInt32]?
    /// How `nodes` differs from earlier inputs; nil if that is not known.
    public var changes: NodeChanges?
    /// Tells classes of pods apart.
    public var classDigest: Int = 0

    @unsafe public init(
        nodes: UnsafePointer<martlet_nodes>, pod: UnsafePointer<martlet_pod>, nodeCount: Int,
        scores: UnsafeMutablePointer<Int32>, dirty: [UInt32]? = nil, changes: NodeChanges? = nil
    ) {
        self.changes = changes
        unsafe (self.nodes, self.pod, self.scores) = unsafe (nodes, pod, scores)
        (self.nodeCount, self.dirty) = (nodeCount, dirty)
    }
}

/// Waiting pods of equal priority, for a strategy to order. The pointers are valid only during the call.
@safe public struct WaitingPods {
    @unsafe public let nodes: UnsafePointer<martlet_nodes>
    @unsafe public let pods: UnsafePointer<UnsafePointer<martlet_pod>?>
    public let count: Int
    public let changes: NodeChanges?

    @unsafe public init(
        nodes: UnsafePointer<martlet_nodes>, pods: UnsafePointer<UnsafePointer<martlet_pod>?>, count: Int,
        changes: NodeChanges? = nil
    ) {
        self.changes = changes
        unsafe self.nodes = unsafe nodes
        unsafe self.pods = unsafe pods
        self.count = count
    }
}

/// Scores the feasible nodes. The edge implements it with a plugin.
///
/// An implementation may be replaced only between two decisions, and must then increase ``epoch``.
public protocol SchedulingStrategy: AnyObject {
    /// Changes whenever earlier scores become invalid.
    var epoch: UInt64 { get }
    /// Whether the weights of the pod's profile count instead of ``weights``.
    var followsProfile: Bool { get }
    /// If not nil, the engine computes Kubernetes' scores with these weights and does not call ``score(_:)``.
    var weights: ScoreWeights? { get }
    /// Bit set of MARTLET_READS_...: the expensive inputs that the strategy needs.
    var reads: UInt64 { get }
    /// The part of ``reads`` that decisions use. The engine adds the soft rules that it does not cover.
    var decidesWith: UInt64 { get }
    /// Whether the engine keeps the majority of a quorum off a single node, whatever the scores are.
    var separatesQuorums: Bool { get }
    /// Changes only together with ``epoch``.
    var labelKeys: LabelKeys { get }
    /// Whether the engine must call ``order(_:)``. Changes only together with ``epoch``.
    var orders: Bool { get }
    /// Whether the engine must call ``scoreDevices(on:count:_:)``.
    var scoresDevices: Bool { get }
    /// Whether the engine must call ``narrow(_:feasible:)``.
    var narrows: Bool { get }
    /// Whether there is a shadow, for which the engine must call ``observe(_:)`` and ``observeFilter(_:)``.
    var observes: Bool { get }

    /// May change ones to zeros in `feasible`, which has one element for each node. Returns false if it cannot
    /// decide; it has then rejected all nodes.
    func narrow(_ input: StrategyInput, feasible: UnsafeMutablePointer<UInt8>) -> Bool

    /// Writes a score from 0 for each feasible node. Returns false if it cannot; the engine then uses Kubernetes'
    /// scores for this decision.
    func score(_ input: StrategyInput) -> Bool

    /// Returns each index of `pods` once, in the order in which to schedule them; nil to keep the order.
    func order(_ pods: WaitingPods) -> [Int]?

    /// Returns a score for each of the `count` devices of the selected node; nil to keep their order.
    func scoreDevices(on node: Int, count: Int, _ input: StrategyInput) -> [Int32]?

    /// Lets the shadow filter and score the nodes. Returns whether it has written its scores.
    func observe(_ input: StrategyInput) -> Bool

    /// Lets the shadow filter the nodes on which a pod may fit later.
    func observeFilter(_ input: StrategyInput)

    /// Called with the node that was selected for the pod of the last ``observe(_:)``.
    func didSelect(_ node: Int)

    /// Returns the parts of a feasible node's score; nil if it cannot.
    func explain(_ node: Int, _ input: StrategyInput) -> [ScorePart]?
}

extension SchedulingStrategy {
    public var readsUsage: Bool { reads & MARTLET_READS_USAGE != 0 }
    public var decidesWith: UInt64 { reads }
    public var separatesQuorums: Bool { false }
    public var labelKeys: LabelKeys { LabelKeys() }
    public var orders: Bool { false }
    public var scoresDevices: Bool { false }
    public var observes: Bool { false }

    public func observe(_ input: StrategyInput) -> Bool { false }
    public func observeFilter(_ input: StrategyInput) {}
    public func didSelect(_ node: Int) {}
    public func order(_ pods: WaitingPods) -> [Int]? { nil }
    public func scoreDevices(on node: Int, count: Int, _ input: StrategyInput) -> [Int32]? { nil }
    public func explain(_ node: Int, _ input: StrategyInput) -> [ScorePart]? { nil }
}

/// The default strategy: the scores and weights of Kubernetes' default profile.
public final class BuiltInStrategy: SchedulingStrategy {
    public let epoch: UInt64 = 0
    public let followsProfile = true
    public let weights: ScoreWeights? = ScoreWeights()
    public let reads: UInt64 = 0
    public let narrows = false

    public init() {}

    public func narrow(_ input: StrategyInput, feasible: UnsafeMutablePointer<UInt8>) -> Bool { true }
    public func score(_ input: StrategyInput) -> Bool { false }
}
