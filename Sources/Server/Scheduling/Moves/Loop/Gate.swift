import SchedulerEngine

/// What the ``Gate`` knows about a pod that is not terminating.
struct PodState: Equatable {
    enum Phase: Equatable {
        /// It is not ready, or its node has failed.
        case starting
        /// With the scheduler's reason.
        case unschedulable(String)
        /// It is not ready, and has restarted or cannot start. The text follows its name.
        case failing(String)
        case inProbation
        /// It has been ready for the probation since its last restart.
        case settled
    }

    var name: PodName
    var phase: Phase
    var isDetached: Bool = false
    /// Whether another run is about to evict it.
    var isClaimed: Bool = false
    /// Whether it has come since this run first read its workload.
    var isNew: Bool = false

    var isReady: Bool { phase == .inProbation || phase == .settled }
    /// Whether an eviction may rely on it.
    var isProven: Bool { phase == .settled && !isDetached && !isClaimed }
    var unschedulability: String? { if case .unschedulable(let reason) = phase { reason } else { nil } }
}

/// Decides from the present state whether a pod may leave. Has no client, clock or memory.
struct Gate {
    enum Obstacle: Equatable {
        case claimed(PodName)
        /// A pod is starting, or in its probation.
        case starting(PodName)
        /// The controller has not created a replacement yet.
        case missing
        case failing(PodName, String)
        /// What the replacement lacks from admission.
        case lacks(String)
        /// A workload, a Service or a budget would have too few proven pods.
        case needed(by: String, unschedulability: String?)
    }

    var pod: PodState
    /// The title of its workload; nil unless the pod is long-running.
    var workload: String?
    /// The other pods of its workload.
    var siblings: [PodState] = []
    /// How many pods the workload's controller wants.
    var replicas: Int = 1
    /// How many pods make the workload complete. Scaling up does not raise it, so that it cannot delay a drain forever.
    var size: Int = 1
    /// How many other pods the workload needs: one, or a majority.
    var provenMin: Int = 1
    /// Whether the workload has just gained or lost a pod, so that its controller may still react.
    var isSettling: Bool = false
    var dependents: [Dependent] = []
    /// Pods of other workloads that serve the dependents.
    var foreignPods: [PodState] = []
    /// What a replacement, or its dry run, lacks from admission.
    var loss: String?
    /// nil if its replacement is not awaited, since that cannot start while the pod's peers stay.
    var pace: MovePace? = MovePace()
    /// The titles whose downtime the user has confirmed.
    var acceptedDowntime: Set<String> = []

    /// Two replicas cannot have a quorum that survives a loss, so one of them suffices.
    static func majority(of replicas: Int) -> Int { replicas > 2 ? replicas / 2 + 1 : 1 }

    /// Why the workload may not begin or end a move now. It does not depend on the dependents.
    var obstacleInWorkload: Obstacle? {
        if let loss { return .lacks(loss) }
        if let claimed = ([pod] + siblings).first(where: { $0.isClaimed && !$0.isDetached }) {
            return .claimed(claimed.name)
        }
        return awaitedReplacement(beyond: pace?.movesMax)
    }

    /// Why the pod may not be evicted now; nil if the gate is open.
    var obstacle: Obstacle? {
        if let obstacle = obstacleInWorkload ?? awaitedReplacement(beyond: pace?.evictionsMax) { return obstacle }
        if let workload, pod.isReady, let obstacle = shortage(of: workload, among: siblings, provenMin + surplus) {
            return obstacle
        }
        for dependent in dependents {
            let names: Set<PodName> = Set(dependent.others)
            let others: [PodState] = (siblings + foreignPods).filter { names.contains($0.name) }
            if let obstacle = shortage(of: dependent.title, among: others, 1) { return obstacle }
        }
        return nil
    }

    /// A replacement that no node has room for is not awaited, and neither is an earlier pod that stays unready.
    /// A detached pod awaits one replacement, any other pod its turn among `limit` moves. The last pod goes alone.
    private func awaitedReplacement(beyond limit: Int?) -> Obstacle? {
        guard let limit, pod.isReady else { return nil }
        let attached: [PodState] = siblings.filter { !$0.isDetached }
        let surges: Int = siblings.count { $0.isDetached && $0.isReady && !$0.isClaimed }
        let complete: Int = size - (pod.isDetached ? surges : max(1, min(limit, size - 1)))
        guard attached.count(where: \.isProven) < complete else { return nil }
        for sibling in attached {
            switch sibling.phase {
            case .inProbation: return .starting(sibling.name)
            case .starting where sibling.isNew || isSettling: return .starting(sibling.name)
            case .failing(let text) where sibling.isNew: return .failing(sibling.name, text)
            case .starting, .failing, .unschedulable, .settled: continue
            }
        }
        return isSettling && attached.count < complete ? .missing : nil
    }

    /// How many ready pods the controller is about to delete, after a rollout or a scale-down. They may be any.
    private var surplus: Int { max(0, ([pod] + siblings).count { $0.isReady && !$0.isDetached } - replicas) }

    private func shortage(of title: String, among others: [PodState], _ provenMin: Int) -> Obstacle? {
        guard !acceptedDowntime.contains(title), others.count(where: \.isProven) < provenMin else { return nil }
        if let next = others.first(where: { $0.phase == .inProbation && !$0.isDetached }) {
            return .starting(next.name)
        }
        return .needed(by: title, unschedulability: siblings.lazy.compactMap(\.unschedulability).first)
    }
}

extension Gate.Obstacle {
    /// Whether it ends by itself if pods start as usual.
    var isPassing: Bool {
        switch self {
        case .claimed, .starting, .missing: true
        case .failing, .lacks, .needed: false
        }
    }

    /// Follows "the pod stays while".
    var message: String {
        switch self {
        case .claimed(let name): "another run is evicting \(name.name)"
        case .starting(let name): "\(name.name) is starting or in its probation, to avoid downtime"
        case .missing: "a pod of its workload is being replaced, to avoid downtime"
        case .failing(let name, let text): "the new pod \(name.name) \(text), to avoid downtime"
        case .lacks(let loss): "its replacement would lack \(loss), which admission has given this pod"
        case .needed(let title, let reason):
            "its eviction would cause downtime of \(title)"
                + (reason.map { ", and its replacement has no node (\($0))" } ?? "")
        }
    }
}
