import Crashes
internal import CSchedulerABI
public import SchedulerEngine

/// Calls the active strategy for the engine and validates its results. The strategy can be replaced between two
/// decisions.
///
/// Use only where the engine is used.
public final class PluginHost: SchedulingStrategy {
    /// Number of failures after which the built-in strategy replaces a strategy.
    public static let failuresMax = 3
    /// Number of consecutive successes that cancel one failure.
    static let successesPerFailure = 1000

    /// What the decisions are used for.
    public enum Purpose: Sendable { case scheduling, simulation, trial }

    /// The strategy that decides at present.
    public struct Active: Equatable, Sendable {
        public var id: String
        public var version: String
        /// SHA-256 of its file; empty for the built-in one.
        public var sha256: String
        /// Seconds since 1970.
        public var sinceSeconds: Int64
    }

    /// Statistics of the shadow strategy, which is compared with the decisions but does not decide.
    public struct Shadow: Equatable, Sendable {
        public var id: String
        public var decisions = 0
        /// Decisions for a node that does not have the shadow's highest score.
        public var differences = 0
        /// The index of the shadow's best node in the last decision, if it is another than the selected one.
        public var otherNode: Int?
        /// When it began to work without a fault, in seconds since 1970.
        public var faultlessSinceSeconds: Int64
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

    /// Called after each call of a strategy.
    public var observer: ((Call) -> Void)?

    public private(set) var active: Active
    /// Why the built-in strategy replaced the active one, if it did.
    public private(set) var failure: PluginRefusal?
    /// Whether the failed strategy has a filter. A binding cannot be undone, so its pods then get no node.
    private var lacksFilter: Bool = false
    public private(set) var shadow: Shadow?
    /// Why the shadow strategy was removed, if it was.
    public private(set) var shadowFailure: PluginRefusal?

    public private(set) var epoch: UInt64 = 1
    private var strategy: (any PluginStrategy)?
    private var shadowStrategy: (any PluginStrategy)?
    private var shadowScores = AlignedScores(count: 64)
    private var shadowNotes = AlignedScores(count: 64)
    private var failures = FailureCount()
    private var shadowFailures = FailureCount()
    private let callDurationMax: Duration
    private let purpose: Purpose
    private let calls: StrategyCalls
    private let clock: () -> Duration
    private let wallSeconds: () -> Int64

    /// - Parameters:
    ///   - callDurationMax: Limit for the ``PluginStrategy/chargedTime`` of one call.
    ///   - calls: Shows other threads whether a call has not returned.
    ///   - clock: Time since any fixed moment, for metrics.
    ///   - wallSeconds: Seconds since 1970, for reports.
    public init(
        callDurationMax: Duration = .milliseconds(100), purpose: Purpose = .scheduling,
        calls: StrategyCalls = StrategyCalls(),
        clock: @escaping () -> Duration, wallSeconds: @escaping () -> Int64
    ) {
        (self.callDurationMax, self.purpose) = (callDurationMax, purpose)
        self.calls = calls
        self.clock = clock
        self.wallSeconds = wallSeconds
        active = Active(id: Self.builtInID, version: "1", sha256: "", sinceSeconds: wallSeconds())
    }

    public static let builtInID = "built-in"
    private static let pendingPods: String =
        "it has a filter, so new pods stay pending until it works or you select another strategy"

    /// Returns the rejection of a strategy with its consequence, which ``failure`` would otherwise tell.
    public func explained(_ refusal: PluginRefusal) -> PluginRefusal {
        guard lacksFilter, let failure else { return refusal }
        return PluginRefusal(id: refusal.id, reason: "\(refusal.reason). Before that, \(failure.reason)")
    }
}

// MARK: - Replacing strategies

extension PluginHost {
    /// Uses `strategy` from the next decision on; nil for the built-in one.
    public func activate(_ strategy: (any PluginStrategy)?) {
        self.strategy = strategy
        failures = FailureCount()
        failure = nil
        lacksFilter = false
        // The shadow is compared with another strategy now.
        shadow = shadow.map { Shadow(id: $0.id, faultlessSinceSeconds: $0.faultlessSinceSeconds, sha256: $0.sha256) }
        restart()
    }

    /// Compares a second strategy with the decisions; nil for none.
    ///
    /// - Parameter faultlessSinceSeconds: When it began to work without a fault, if that was before now.
    public func setShadow(_ shadow: (any PluginStrategy)?, faultlessSinceSeconds: Int64? = nil) {
        let keys = labelKeys
        shadowStrategy = shadow
        if labelKeys != keys { epoch += 1 }
        shadowFailures = FailureCount()
        shadowFailure = nil
        self.shadow = shadow.map {
            Shadow(
                id: $0.id, faultlessSinceSeconds: faultlessSinceSeconds ?? wallSeconds(), sha256: $0.sha256)
        }
    }

    private func restart() {
        epoch += 1
        active = Active(
            id: strategy?.id ?? Self.builtInID, version: strategy?.version ?? "1",
            sha256: strategy?.sha256 ?? "", sinceSeconds: wallSeconds())
    }
}

// MARK: - Calls

extension PluginHost {
    /// The default strategy leaves the weights to the profile, unless it has its own.
    public var followsProfile: Bool { strategy.map { $0.id == "spread" && !$0.isConfigured } ?? !lacksFilter }

    public var weights: ScoreWeights? { strategy.map(\.weights) ?? ScoreWeights() }

    public var reads: UInt64 { (strategy?.reads ?? 0) | (shadowStrategy?.reads ?? 0) }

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
        let keys = [strategy, shadowStrategy].compactMap { $0?.labelKeys }
        return LabelKeys(ofNodes: keys.flatMap(\.ofNodes), ofPods: keys.flatMap(\.ofPods))
    }

    public var orders: Bool { strategy?.orders ?? false }

    public var scoresDevices: Bool { strategy?.scoresDevices ?? false }

    public var observes: Bool { shadowStrategy != nil }

    public var narrows: Bool { strategy?.narrows ?? lacksFilter }

    public func narrow(_ input: StrategyInput, feasible: UnsafeMutablePointer<UInt8>) -> Bool {
        if let strategy, unsafe filter(with: strategy, input, feasible) { return true }
        unsafe feasible.update(repeating: 0, count: input.nodeCount)
        return false
    }

    /// Returns whether the result is valid, as a late one is.
    private func filter(
        with strategy: any PluginStrategy, _ input: StrategyInput, _ feasible: UnsafeMutablePointer<UInt8>
    ) -> Bool {
        let start = clock()
        let isSuccess = call(strategy, .active) {
            Self.withLabels(of: strategy, in: input) { unsafe strategy.narrow($0, feasible) }
        }
        guard let problem = problem(isSuccess, of: strategy, since: start, point: .filter) else { return true }
        // As in kube-scheduler, a filter's error holds only its pod.
        let holdsOnlyPod = purpose == .scheduling && !isSuccess && strategy.fault == nil
        if !holdsOnlyPod { recordFailure(problem) }
        return isSuccess && strategy.fault == nil
    }

    public func score(_ input: StrategyInput) -> Bool {
        guard let strategy else { return false }
        let start = clock()
        let isSuccess = call(strategy, .active) { Self.withLabels(of: strategy, in: input, strategy.score) }
        guard let problem = unsafe check(input.scores, isSuccess, of: strategy, input, since: start) else {
            failures.recordSuccess()
            return true
        }
        recordFailure(problem)
        return isSuccess
    }

    public func order(_ pods: WaitingPods) -> [Int]? {
        guard let strategy else { return nil }
        var order = [UInt32](repeating: .max, count: pods.count)
        let start = clock()
        // The labels of the shadow follow those of the strategy.
        var nodes = unsafe pods.nodes.pointee
        unsafe nodes.label_count = UInt64(strategy.labelKeys.ofNodes.count)
        let isSuccess = call(strategy, .active) {
            unsafe withUnsafePointer(to: &nodes) {
                unsafe strategy.order(
                    WaitingPods(nodes: $0, pods: pods.pods, count: pods.count, changes: pods.changes), into: &order)
            }
        }
        let isValid = order.sorted().elementsEqual(0..<UInt32(pods.count))
        let problem = problem(isSuccess, of: strategy, since: start, point: nil)
            .map { strategy.isContained ? "\($0) while it orders \(pods.count) pending pods" : $0 }
        guard let problem = problem ?? (isValid ? nil : "does not name each pod once when it orders them") else {
            return order.map(Int.init)
        }
        recordFailure(problem)
        return nil
    }

    public func scoreDevices(on node: Int, count: Int, _ input: StrategyInput) -> [Int32]? {
        guard let strategy else { return nil }
        var scores = [Int32](repeating: 0, count: count)
        let start = clock()
        let isSuccess = call(strategy, .active) {
            Self.withLabels(of: strategy, in: input) {
                unsafe strategy.scoreDevices(on: node, count: count, $0, into: &scores)
            }
        }
        guard let problem = problem(isSuccess, of: strategy, since: start, point: nil) else { return scores }
        recordFailure(problem)
        return nil
    }

    /// Returns the parts of a node's score; nil if the strategy does not provide them.
    public func explain(_ node: Int, _ input: StrategyInput) -> [ScorePart]? {
        guard let strategy else { return nil }
        defer { if let fault = strategy.fault { recordFailure(fault) } }
        return Activity.run(strategy: strategy.id) {
            Self.withLabels(of: strategy, in: input) { strategy.explain(node, $0) }
        }
    }

    public func didSelect(_ node: Int, _ input: StrategyInput) {
        guard let shadowStrategy else { return }
        if shadowScores.count < input.nodeCount {
            shadowScores = AlignedScores(count: 2 * input.nodeCount)
            shadowNotes = AlignedScores(count: 2 * input.nodeCount)
        }
        let start = clock()
        let isSuccess = call(shadowStrategy, .shadow) {
            Self.withLabels(of: shadowStrategy, after: strategy, in: input) {
                unsafe shadowStrategy.score($0, into: shadowScores.base, notes: shadowNotes.base)
            }
        }
        if let problem = unsafe check(shadowScores.base, isSuccess, of: shadowStrategy, input, since: start) {
            shadow?.faultlessSinceSeconds = wallSeconds()
            guard shadowFailures.add() >= Self.failuresMax || shadowStrategy.fault != nil else { return }
            let id = shadowStrategy.id
            setShadow(nil)
            shadowFailure = PluginRefusal(
                id: id, reason: "strategy \(id) \(problem)\(Self.trigger); it is not compared any more")
            return
        }
        shadowFailures.recordSuccess()
        if shadowStrategy.weights == nil { addRules(toScoresOf: shadowStrategy, input) }
        var best = node
        for other in 0..<input.nodeCount
        where unsafe input.pod.pointee.feasible[other] != 0 && shadowScores.base[other] > shadowScores.base[best] {
            best = other
        }
        shadow?.decisions += 1
        if best != node { shadow?.differences += 1 }
        shadow?.otherNode = best == node ? nil : best
    }

    /// Adds the soft rules that the engine would add if the shadow decided.
    private func addRules(toScoresOf shadow: any PluginStrategy, _ input: StrategyInput) {
        let scores = unsafe shadowScores.base
        let own = unsafe StrategyInput(nodes: input.nodes, pod: input.pod, nodeCount: input.nodeCount, scores: scores)
        guard let added = AddedRules(to: own, reads: shadow.reads) else { return }
        for node in 0..<input.nodeCount { unsafe scores[node] += added.score(of: node) }
    }

    /// Calls `body` with an input that has only the labels of one strategy.
    ///
    /// - Parameter first: The strategy whose labels precede them.
    private static func withLabels<Result>(
        of strategy: any PluginStrategy, after first: (any PluginStrategy)? = nil, in input: StrategyInput,
        _ body: (StrategyInput) -> Result
    ) -> Result {
        var nodes = unsafe input.nodes.pointee
        var pod = unsafe input.pod.pointee
        let keys = strategy.labelKeys
        let skipped = first?.labelKeys ?? LabelKeys()
        unsafe nodes.labels = unsafe keys.ofNodes.isEmpty ? nil : nodes.labels?.advanced(by: skipped.ofNodes.count)
        unsafe nodes.label_count = UInt64(keys.ofNodes.count)
        unsafe pod.labels = unsafe keys.ofPods.isEmpty ? nil : pod.labels?.advanced(by: skipped.ofPods.count)
        unsafe pod.label_count = UInt64(keys.ofPods.count)
        return unsafe withUnsafePointer(to: &nodes) { nodes in
            unsafe withUnsafePointer(to: &pod) { pod in
                unsafe body(
                    StrategyInput(
                        nodes: nodes, pod: pod, nodeCount: input.nodeCount, scores: input.scores, dirty: input.dirty,
                        changes: input.changes))
            }
        }
    }

    /// Calls a strategy. Other threads can detect a call that does not return.
    private func call(_ strategy: any PluginStrategy, _ role: StrategyCalls.Role, _ body: () -> Bool) -> Bool {
        if strategy.isContained { return body() }
        calls.begin(role)
        defer { calls.end() }
        return Activity.run(strategy: strategy.id, body)
    }

    private enum ExtensionPoint { case filter, score }

    /// - Parameter point: nil for a call that has no metric.
    private func problem(
        _ isSuccess: Bool, of strategy: any PluginStrategy, since start: Duration, point: ExtensionPoint? = .score
    ) -> String? {
        if let point {
            let duration = clock() - start
            observer?(Call(strategy: strategy.id, isFilter: point == .filter, isSuccess: isSuccess, duration: duration))
        }
        if let fault = strategy.fault { return fault }
        if !isSuccess { return "fails to answer" }
        // Elapsed time would blame the strategy for a busy machine.
        guard let charged = strategy.chargedTime, charged > callDurationMax else { return nil }
        return "takes longer than \(callDurationMax) to answer"
    }

    /// Returns the problem of a call that scores nodes, whether it decides or not. Limits the scores to the valid range.
    private func check(
        _ scores: UnsafeMutablePointer<Int32>, _ isSuccess: Bool, of strategy: any PluginStrategy,
        _ input: StrategyInput, since start: Duration
    ) -> String? {
        let isInRange = unsafe clamp(scores, input)
        return problem(isSuccess, of: strategy, since: start)
            ?? (isInRange ? nil : "gives scores that are not between 0 and \(MARTLET_SCORE_MAX)")
    }

    /// Limits scores to the valid range. - Returns: whether those of feasible nodes were valid.
    private func clamp(
        _ scores: UnsafeMutablePointer<Int32>,
        _ input: StrategyInput
    ) -> Bool {
        // The engine guarantees arrays of nodeCount elements.
        guard let feasible = unsafe input.pod.pointee.feasible else { return true }
        var outside: Int32 = 0
        for node in 0..<input.nodeCount {
            let score = unsafe scores[node]
            let clamped = min(max(score, 0), MARTLET_SCORE_MAX)
            outside |= unsafe (score ^ clamped) & -Int32(feasible[node] & 1)
            unsafe scores[node] = clamped
        }
        return outside == 0
    }

    /// Names the pod that is being scheduled, if any.
    private static var trigger: String {
        guard let activity = Activity.current, activity.kind == "Pod" else { return "" }
        return " for pod \(activity.namespace)/\(activity.name)"
    }

    private func recordFailure(_ problem: String) {
        epoch += 1
        guard failures.add() >= Self.failuresMax || strategy?.fault != nil, let failed = strategy else { return }
        strategy = nil
        lacksFilter = failed.narrows
        let effect =
            switch purpose {
            case .scheduling: lacksFilter ? Self.pendingPods : "the built-in strategy has taken over"
            case .simulation: "the simulation has no result"
            case .trial: "a server would stop using it"
            }
        failure = PluginRefusal(id: failed.id, reason: "strategy \(failed.id) \(problem)\(Self.trigger); \(effect)")
        restart()
    }
}

/// Failures of a strategy that later successes have not cancelled.
private struct FailureCount {
    private var count = 0
    private var successes = 0

    mutating func add() -> Int {
        count += 1
        successes = 0
        return count
    }

    mutating func recordSuccess() {
        guard count > 0 else { return }
        successes += 1
        guard successes == PluginHost.successesPerFailure else { return }
        count -= 1
        successes = 0
    }
}

/// Memory for the scores of a shadow strategy, aligned as the interface requires. Owns its memory.
@safe private final class AlignedScores {
    let count: Int
    private let memory: UnsafeMutableRawPointer

    init(count: Int) {
        self.count = count
        let bytes = count * MemoryLayout<Int32>.stride
        unsafe memory = .allocate(byteCount: bytes, alignment: 64)
        unsafe memory.initializeMemory(as: Int32.self, repeating: 0, count: count)
    }

    deinit { unsafe memory.deallocate() }

    var base: UnsafeMutablePointer<Int32> {
        unsafe memory.assumingMemoryBound(to: Int32.self)
    }
}
