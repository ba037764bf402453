internal import CSchedulerABI
public import SchedulerEngine

/// Passes the engine's calls to the active strategy and to the shadow. Both can be replaced between two decisions.
///
/// A call that fails affects only its pod: without a score, the pod gets the scores of `spread`, and without the
/// filter's answer, it waits. Use only where the engine is used.
public final class PluginHost: SchedulingStrategy {
    /// The strategy that decides at present.
    public struct Active: Equatable, Sendable {
        public var id: String
        public var version: String
        /// SHA-256 of its file; empty for the built-in one.
        public var sha256: String
        /// Seconds since 1970.
        public var sinceSeconds: Int64
        /// For the built-in one: whether it takes the place of a strategy with a filter, so that all pods wait.
        public var hasFilter: Bool = false
    }

    /// Statistics of the shadow strategy, which is compared with the decisions but does not decide.
    public struct Shadow: Equatable, Sendable {
        public var id: String
        public var decisions = 0
        /// Decisions for a node that the shadow rejects, or that does not have its highest score.
        public var differences = 0
        /// The index of the shadow's best node in the last decision, if it is another than the selected one.
        public var otherNode: Int?
        /// When it began to work without a fault, in seconds since 1970.
        public var faultlessSinceSeconds: Int64
        public var failedCalls = 0
        /// SHA-256 of its file.
        public var sha256: String
    }

    /// A call of a strategy, for metrics.
    public struct Call: Sendable {
        public var strategy: String
        /// Whether the strategy filtered nodes. Otherwise, it scored them.
        public var isFilter: Bool
        public var isSuccess: Bool
        public var duration: Duration
    }

    public static let builtInID = "built-in"

    public private(set) var active: Active
    public private(set) var epoch: UInt64 = 1
    /// Inputs that the engine does not have yet. No strategy that reads them may be called.
    public var lacksUsage: Bool = false
    public var lacksDetails: Bool = false
    private var hosted: HostedStrategy?
    private var shadowStrategy: ShadowStrategy?
    private let recovers: Bool
    private let environment: HostedStrategy.Environment

    /// - Parameters:
    ///   - callDurationMax: Limit for the ``PluginStrategy/chargedTime`` of one call.
    ///   - recovers: Whether the active strategy is called again after a call that ends its process or is too slow.
    ///     The shadow never is, so that it cannot delay the decisions.
    ///   - calls: Shows other threads whether a call has not returned.
    ///   - clock: Time since any fixed moment.
    ///   - wallSeconds: Seconds since 1970, for reports.
    ///   - observer: Called after each call that filters or scores nodes.
    public init(
        callDurationMax: Duration = .milliseconds(100), recovers: Bool = true, calls: StrategyCalls = StrategyCalls(),
        clock: @escaping () -> Duration, wallSeconds: @escaping () -> Int64, observer: ((Call) -> Void)? = nil
    ) {
        self.recovers = recovers
        environment = HostedStrategy.Environment(
            callDurationMax: callDurationMax, calls: calls, clock: clock, wallSeconds: wallSeconds, observer: observer)
        active = Active(id: Self.builtInID, version: "1", sha256: "", sinceSeconds: wallSeconds())
    }

    private var strategy: (any PluginStrategy)? { hosted?.plugin }

    public var failedCalls: FailedCalls? { hosted?.failedCalls }

    /// Why the last call of the active strategy has failed, if any has.
    public var failure: PluginRefusal? { failedCalls?.cause }

    /// Whether every call fails until a strategy is activated.
    public var isOutOfService: Bool { hosted?.isStopped ?? active.hasFilter }

    public var shadow: Shadow? { shadowStrategy?.state }

    public var shadowFailure: PluginRefusal? { shadowStrategy?.hosted.failedCalls?.cause }

    /// Whether the strategy or its shadow reads limits or annotations.
    public var readsDetails: Bool {
        strategy?.readsDetails == true || shadowStrategy?.hosted.plugin.readsDetails == true
    }

    /// Whether the engine has the inputs of the active strategy.
    public var canDecide: Bool { strategy.map(hasInputs(of:)) ?? true }

    private func hasInputs(of plugin: any PluginStrategy) -> Bool {
        !(lacksUsage && plugin.reads & MARTLET_READS_USAGE != 0) && !(lacksDetails && plugin.readsDetails)
    }

    /// The shadow, if it can be called.
    private var observer: ShadowStrategy? {
        guard let shadowStrategy, !shadowStrategy.hosted.isStopped, hasInputs(of: shadowStrategy.hosted.plugin)
        else { return nil }
        return shadowStrategy
    }
}

// MARK: - Replacing strategies

extension PluginHost {
    /// Uses `strategy` from the next decision on; nil for the built-in one.
    public func activate(_ strategy: (any PluginStrategy)?) {
        hosted = strategy.map { HostedStrategy($0, as: .active, recovers: recovers, environment) }
        active = Active(
            id: strategy?.id ?? Self.builtInID, version: strategy?.version ?? "1", sha256: strategy?.sha256 ?? "",
            sinceSeconds: environment.wallSeconds(), hasFilter: strategy?.narrows ?? false)
        shadowStrategy?.restartComparison()
        didReplace()
    }

    /// Uses the built-in strategy in place of one that cannot be loaded. If that one has a filter, all pods wait.
    public func fallBack(hasFilter: Bool) {
        activate(nil)
        active.hasFilter = hasFilter
    }

    /// Compares a second strategy with the decisions; nil for none.
    ///
    /// - Parameters:
    ///   - faultlessSinceSeconds: When it began to work without a fault, if that was before now.
    ///   - failedCalls: Under an earlier leader.
    public func setShadow(_ shadow: (any PluginStrategy)?, faultlessSinceSeconds: Int64? = nil, failedCalls: Int = 0) {
        guard shadow != nil || shadowStrategy != nil else { return }
        let since: Int64 = faultlessSinceSeconds ?? environment.wallSeconds()
        shadowStrategy = shadow.map {
            ShadowStrategy(
                HostedStrategy($0, as: .shadow, recovers: false, environment),
                Shadow(id: $0.id, faultlessSinceSeconds: since, failedCalls: failedCalls, sha256: $0.sha256))
        }
        didReplace()
    }

    private func didReplace() {
        epoch += 1
        shadowStrategy?.hosted.precedingKeys = strategy?.labelKeys ?? LabelKeys()
    }
}

// MARK: - Calls

extension PluginHost {
    /// The default strategy leaves the weights to the profile, unless it has its own.
    public var followsProfile: Bool { !narrows && strategy.map { $0.id == "spread" && !$0.isConfigured } ?? true }

    public var weights: ScoreWeights? { strategy.map(\.weights) ?? ScoreWeights() }

    public var reads: UInt64 { decidesWith | (shadowStrategy?.hosted.plugin.reads ?? 0) }

    public var decidesWith: UInt64 { strategy?.reads ?? 0 }

    /// True unless the strategy, or its configuration, decides how replicas are kept apart.
    public var separatesQuorums: Bool {
        if let loaded = strategy as? LoadedStrategy, PluginLoader.included.contains(loaded.id) {
            return !loaded.setsReplicas
        }
        return decidesWith & (MARTLET_READS_PEERS | MARTLET_READS_SOFT_RULES) == 0
    }

    /// Those of the shadow follow those of the active strategy.
    public var labelKeys: LabelKeys {
        let keys: [LabelKeys] = [strategy, shadowStrategy?.hosted.plugin].compactMap { $0?.labelKeys }
        return LabelKeys { list in keys.flatMap { $0.lists[list] } }
    }

    public var orders: Bool { strategy?.orders == true || shadowStrategy?.hosted.plugin.orders == true }

    public var scoresDevices: Bool { strategy?.scoresDevices == true || observer?.hosted.plugin.scoresDevices == true }

    public var observes: Bool { observer != nil }

    public var narrows: Bool { active.hasFilter }

    public func narrow(_ input: StrategyInput, feasible: UnsafeMutablePointer<UInt8>) -> Bool {
        if let hosted { return unsafe hosted.narrow(input, feasible) }
        unsafe feasible.update(repeating: 0, count: input.nodeCount)
        return false
    }

    public func score(_ input: StrategyInput) -> Bool { hosted?.score(input) ?? false }

    public func order(_ pods: WaitingPods) -> [Int]? {
        _ = observer?.hosted.order(pods)
        return hosted?.order(pods)
    }

    public func scoreDevices(on node: Int, count: Int, _ input: StrategyInput) -> [Int32]? {
        _ = observer?.hosted.scoreDevices(on: node, count: count, input)
        return hosted?.scoreDevices(on: node, count: count, input)
    }

    public func explain(_ node: Int, _ input: StrategyInput) -> [ScorePart]? { hosted?.explain(node, input) }

    public func observe(_ input: StrategyInput) -> Bool { observer?.observe(input) ?? false }

    public func observeFilter(_ input: StrategyInput) {
        if let observer, observer.hosted.plugin.narrows { _ = unsafe observer.filter(input) }
    }

    public func didSelect(_ node: Int) { shadowStrategy?.compare(with: node) }
}
