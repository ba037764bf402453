internal import CSchedulerABI
public import SchedulerEngine

/// A strategy from a library. Its code runs in this process or in one of its own.
///
/// May be created on one thread and used on another, but not concurrently.
public protocol PluginStrategy: AnyObject, Sendable {
    var id: String { get }
    var version: String { get }
    /// SHA-256 of the library's file, in hexadecimal.
    var sha256: String { get }
    /// Whether it has a configuration.
    var isConfigured: Bool { get }
    /// The weights of Kubernetes' scores, if the strategy's score is their sum.
    var weights: ScoreWeights? { get }
    /// Bit set of MARTLET_READS_...
    var reads: UInt64 { get }
    var labelKeys: LabelKeys { get }
    /// Which of the optional functions it has.
    var narrows: Bool { get }
    var orders: Bool { get }
    var scoresDevices: Bool { get }
    /// Whether it runs in a process of its own, which can neither hang this one nor end it.
    var isContained: Bool { get }
    /// Why it cannot be called any more, such as `crashes`; nil if it can.
    var fault: String? { get }
    /// How long the last call took, without the time that it waited for a core; nil if that is not measured.
    var chargedTime: Duration? { get }

    /// May change ones to zeros in `feasible`. - Returns: Whether the strategy succeeded.
    func narrow(_ input: StrategyInput, _ feasible: UnsafeMutablePointer<UInt8>) -> Bool
    /// Computes all scores, or only those of changed nodes if the strategy supports that.
    func score(_ input: StrategyInput) -> Bool
    /// Writes `pods.count` indices. - Returns: Whether the strategy succeeded.
    func order(_ pods: WaitingPods, into order: UnsafeMutablePointer<UInt32>) -> Bool
    /// Writes a score for each of the node's `count` devices. - Returns: Whether the strategy succeeded.
    func scoreDevices(on node: Int, count: Int, _ input: StrategyInput, into scores: UnsafeMutablePointer<Int32>)
        -> Bool
    /// Returns the parts of one feasible node's score; nil if the strategy does not provide them.
    func explain(_ node: Int, _ input: StrategyInput) -> [ScorePart]?
    /// Returns a new instance of the same library, with the same configuration, after a ``fault``.
    func restarted() throws(PluginRefusal) -> any PluginStrategy
}

extension PluginStrategy {
    /// Only a process of its own can have a fault.
    public func restarted() throws(PluginRefusal) -> any PluginStrategy { self }

    /// Whether it reads limits or annotations.
    var readsDetails: Bool {
        reads & MARTLET_READS_LIMITS != 0 || !labelKeys.annotationsOfNodes.isEmpty
            || !labelKeys.annotationsOfPods.isEmpty
    }
}
