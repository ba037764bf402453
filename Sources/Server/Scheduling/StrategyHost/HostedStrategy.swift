import Crashes
internal import CSchedulerABI
internal import SchedulerEngine

/// Calls a strategy or a shadow, validates its results, counts the calls that fail, and restarts its process.
final class HostedStrategy {
    enum Function: Hashable {
        case filter, score, order, scoreDevices, explain

        /// What follows from a call without an answer.
        fileprivate var effect: String {
            switch self {
            case .filter: "the pod stays pending"
            case .score: "the pod gets the scores of spread"
            case .order: "the pods keep their order"
            case .scoreDevices: "the devices keep their order"
            case .explain: "the score is not explained"
            }
        }
    }

    /// What all calls of a host have in common.
    struct Environment {
        let callDurationMax: Duration
        let calls: StrategyCalls
        let clock: () -> Duration
        let wallSeconds: () -> Int64
        let observer: ((PluginHost.Call) -> Void)?
    }

    private static let noAnswer: String = "fails to answer"

    private(set) var plugin: any PluginStrategy
    private(set) var failedCalls: FailedCalls?
    /// Whether it gets no further calls, so that all of them fail.
    private(set) var isStopped: Bool = false
    /// The keys that precede its own in the engine's inputs.
    var precedingKeys: LabelKeys = LabelKeys()
    private let keys: LabelKeys
    private let role: StrategyCalls.Role
    private let environment: Environment
    private let recovers: Bool
    private var restarts: RestartSchedule = RestartSchedule()

    /// - Parameter recovers: Whether it is called again after a call that ends its process or is too slow.
    init(_ plugin: any PluginStrategy, as role: StrategyCalls.Role, recovers: Bool, _ environment: Environment) {
        self.plugin = plugin
        keys = plugin.labelKeys
        self.role = role
        self.recovers = recovers
        self.environment = environment
    }

    // MARK: Functions

    /// Returns false without an answer. All nodes are then rejected.
    func narrow(_ input: StrategyInput, _ feasible: UnsafeMutablePointer<UInt8>) -> Bool {
        let isAnswered = call(.filter, input) { plugin, own in unsafe plugin.narrow(own, feasible) ? nil : Self.noAnswer
        }
        if !isAnswered { unsafe feasible.update(repeating: 0, count: input.nodeCount) }
        return isAnswered
    }

    func score(_ input: StrategyInput) -> Bool {
        call(.score, input) { plugin, own in
            guard plugin.score(own) else { return Self.noAnswer }
            return Self.clampScores(of: own) ? nil : "gives scores that are not between 0 and \(MARTLET_SCORE_MAX)"
        }
    }

    func order(_ pods: WaitingPods) -> [Int]? {
        guard plugin.orders else { return nil }
        var order = [UInt32](repeating: .max, count: pods.count)
        var nodes = unsafe own(pods.nodes.pointee)
        let isAnswered = call(RestartSchedule.Call(function: .order, classDigest: 0)) { plugin in
            let isSuccess = unsafe withUnsafePointer(to: &nodes) {
                unsafe plugin.order(
                    WaitingPods(nodes: $0, pods: pods.pods, count: pods.count, changes: pods.changes), into: &order)
            }
            guard isSuccess else { return Self.noAnswer }
            return order.sorted().elementsEqual(0..<UInt32(pods.count)) ? nil : "does not name each pod once"
        }
        return isAnswered ? order.map(Int.init) : nil
    }

    func scoreDevices(on node: Int, count: Int, _ input: StrategyInput) -> [Int32]? {
        guard plugin.scoresDevices else { return nil }
        var scores = [Int32](repeating: 0, count: count)
        let isAnswered = call(.scoreDevices, input) { plugin, own in
            unsafe plugin.scoreDevices(on: node, count: count, own, into: &scores) ? nil : Self.noAnswer
        }
        return isAnswered ? scores : nil
    }

    func explain(_ node: Int, _ input: StrategyInput) -> [ScorePart]? {
        var parts: [ScorePart]?
        _ = call(.explain, input) { plugin, own in
            parts = plugin.explain(node, own)
            return nil
        }
        return parts
    }

    /// Limits scores to the valid range. - Returns: whether those of feasible nodes were valid.
    private static func clampScores(of input: StrategyInput) -> Bool {
        // The engine guarantees arrays of nodeCount elements.
        guard let feasible = unsafe input.pod.pointee.feasible else { return true }
        let scores = unsafe input.scores
        var outside: Int32 = 0
        for node in 0..<input.nodeCount {
            let score = unsafe scores[node]
            let clamped = min(max(score, 0), MARTLET_SCORE_MAX)
            outside |= unsafe (score ^ clamped) & -Int32(feasible[node] & 1)
            unsafe scores[node] = clamped
        }
        return outside == 0
    }

    // MARK: Inputs

    /// Makes a call with an input that has only the labels and annotations of this strategy.
    private func call(
        _ function: Function, _ input: StrategyInput, _ body: (any PluginStrategy, StrategyInput) -> String?
    ) -> Bool {
        var nodes = unsafe own(input.nodes.pointee)
        var pod = unsafe own(input.pod.pointee)
        return unsafe withUnsafePointer(to: &nodes) { nodes in
            unsafe withUnsafePointer(to: &pod) { pod in
                let own = unsafe StrategyInput(
                    nodes: nodes, pod: pod, nodeCount: input.nodeCount, scores: input.scores, dirty: input.dirty,
                    changes: input.changes)
                return call(RestartSchedule.Call(function: function, classDigest: input.classDigest)) { body($0, own) }
            }
        }
    }

    private func own(_ all: martlet_nodes) -> martlet_nodes {
        var nodes = unsafe all
        unsafe nodes.labels = Self.part(of: all.labels, keys.ofNodes, after: precedingKeys.ofNodes)
        unsafe nodes.label_count = UInt64(keys.ofNodes.count)
        unsafe nodes.annotations = Self.part(
            of: all.annotations, keys.annotationsOfNodes, after: precedingKeys.annotationsOfNodes)
        unsafe nodes.annotation_count = UInt64(keys.annotationsOfNodes.count)
        return unsafe nodes
    }

    private func own(_ all: martlet_pod) -> martlet_pod {
        var pod = unsafe all
        unsafe pod.labels = Self.part(of: all.labels, keys.ofPods, after: precedingKeys.ofPods)
        unsafe pod.label_count = UInt64(keys.ofPods.count)
        unsafe pod.cluster_labels = Self.part(
            of: all.cluster_labels, keys.ofPodsInCluster, after: precedingKeys.ofPodsInCluster)
        unsafe pod.cluster_label_count = UInt64(keys.ofPodsInCluster.count)
        unsafe pod.annotations = Self.part(
            of: all.annotations, keys.annotationsOfPods, after: precedingKeys.annotationsOfPods)
        unsafe pod.annotation_count = UInt64(keys.annotationsOfPods.count)
        return unsafe pod
    }

    private static func part<Element>(
        of array: UnsafePointer<Element>?, _ keys: [String], after preceding: [String]
    ) -> UnsafePointer<Element>? { unsafe keys.isEmpty ? nil : array?.advanced(by: preceding.count) }

    // MARK: Calls

    /// - Parameter body: Returns what is wrong with the answer, if anything.
    /// - Returns: Whether there is a valid answer, as a late one is.
    private func call(_ call: RestartSchedule.Call, _ body: (any PluginStrategy) -> String?) -> Bool {
        restartIfNeeded()
        let start: Duration = environment.clock()
        guard !isStopped, plugin.fault == nil, restarts.allows(call, now: start) else {
            failedCalls?.count += 1
            failedCalls?.lastAt = start
            return false
        }
        let invalid: String? = run(body)
        let end: Duration = environment.clock()
        let problem: String? = plugin.fault ?? invalid
        if call.function == .filter || call.function == .score {
            environment.observer?(
                PluginHost.Call(
                    strategy: plugin.id, isFilter: call.function == .filter, isSuccess: problem == nil,
                    duration: end - start))
        }
        // Elapsed time would blame the strategy for a busy machine.
        let isLate: Bool = plugin.chargedTime ?? .zero > environment.callDurationMax
        if let problem {
            record(problem, in: call.function, effect: call.function.effect, now: end)
        } else if isLate {
            let lateness = "takes longer than \(environment.callDurationMax) to answer"
            record(lateness, in: call.function, effect: "the answer is used, but other pods wait for it", now: end)
        }
        if plugin.fault == nil {
            restarts.recordReturn(of: call)
        } else {
            restarts.recordFault(of: call, since: start, now: end)
        }
        if !recovers, isLate || plugin.fault != nil { isStopped = true }
        restartIfNeeded()
        return problem == nil
    }

    /// Other threads can detect a call in this process that does not return.
    private func run(_ body: (any PluginStrategy) -> String?) -> String? {
        if plugin.isContained { return body(plugin) }
        environment.calls.begin(role)
        defer { environment.calls.end() }
        return Activity.run(strategy: plugin.id) { body(plugin) }
    }

    private func restartIfNeeded() {
        guard plugin.fault != nil, !isStopped, restarts.allowsRestart(now: environment.clock()) else { return }
        do throws(PluginRefusal) { plugin = try plugin.restarted() } catch {
            isStopped = true
            failedCalls?.effect = "all calls fail until it is loaded again: \(error.reason)"
        }
        restarts.recordRestart(now: environment.clock())
    }

    private func record(_ problem: String, in function: Function, effect: String, now: Duration) {
        var occasion: String = function == .order ? " when it orders the pending pods" : ""
        if let activity = Activity.current, activity.kind == "Pod" {
            occasion = " for pod \(activity.namespace)/\(activity.name)"
        }
        failedCalls = FailedCalls(
            count: (failedCalls?.count ?? 0) + 1,
            cause: PluginRefusal(id: plugin.id, reason: "strategy \(plugin.id) \(problem)\(occasion)"), effect: effect,
            lastAt: now, lastAtSeconds: environment.wallSeconds())
    }
}
