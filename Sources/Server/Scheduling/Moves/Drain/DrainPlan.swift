import Kubernetes
import Scheduler
import SchedulerEngine
import Wire

/// The plan for the nodes that are being drained. It runs beside a consolidation plan, and is made again when the
/// cluster changes.
struct DrainPlan {
    /// Shortest time between two plans while pods are moving.
    private static let interval = Duration.seconds(1)

    /// The moves that have not begun.
    var moves: [PodMove] = []
    /// One element for each pod that stays.
    private(set) var kept: [MartletSchedulingV1.KeptNode] = []
    /// Whether nothing has happened to a move since the plan was made that would change it.
    private(set) var isCurrent: Bool = true
    private var basis: RebalanceProgress.Basis?
    /// Also those of the pods whose workloads are moving, by the name of the pod.
    private var causes: [String: MartletSchedulingV1.KeptNode] = [:]
    private var madeAt = Timestamp.zero
    private var nextAt = Timestamp.zero

    func isDue(_ new: RebalanceProgress.Basis, now: Timestamp) -> Bool {
        if let basis, basis.limits.drainedNodes != new.limits.drainedNodes { return true }
        guard now >= nextAt else { return false }
        return new != basis || now - madeAt > RebalanceProgress.planAgeMax
    }

    /// Returns the reasons that are news.
    ///
    /// - Parameters:
    ///   - began: When planning began. It takes at most a tenth of the time.
    ///   - running: The plan may not have seen their effects yet.
    ///   - mover: A command leaves the replacements of surges to the cluster's scheduler, so they have no target.
    mutating func adopt(
        _ status: MartletSchedulingV1.SchedulingSimulationStatus, _ basis: RebalanceProgress.Basis, began: Timestamp,
        running: [PodMove], mover: SurgeRecord.Mover, now: Timestamp
    ) -> [RebalanceProgress.Outcome] {
        let known = Set(kept.map(\.message))
        self.basis = basis
        isCurrent = true
        madeAt = began
        moves = status.moves.map { PodMove(draining: $0) }.filter { move in !running.contains { $0.uid == move.uid } }
        kept = status.keptNodes.filter { $0.reason != KeptNode.Reason.moving.rawValue }
        causes = Dictionary(status.keptNodes.map { ($0.pod, $0) }) { first, _ in first }
        let isAtRest: Bool = moves.isEmpty && kept.count == status.keptNodes.count
        if mover == .command { moves.removeAll(where: \.surges) }
        nextAt = now + max(isAtRest ? RebalanceProgress.planInterval : Self.interval, (now - began) * 9)
        let reported: [String] = [KeptNode.Reason.recentFailure, .workloadNotReady].map(\.rawValue)
        return kept.filter { !known.contains($0.message) && !reported.contains($0.reason) }
            .map { .stays(node: $0.name, $0.message) }
    }

    func cause(of pod: PodName) -> MartletSchedulingV1.KeptNode? { causes["\(pod)"] }

    mutating func retry(after now: Timestamp) {
        basis = nil
        isCurrent = false
        nextAt = now + RebalanceProgress.planInterval
    }

    mutating func note(_ event: MoveEvent, of move: PodMove) {
        switch event {
        case .began, .adopted: moves.removeAll { $0.uid == move.uid }
        case .postponed: if move.hasTarget { moves.insert(move, at: 0) }
        // The other moves do not depend on it.
        case .leftPlan:
            moves.removeAll { $0.uid == move.uid }
            basis = nil
            isCurrent = false
        case .completed:
            basis = nil
            isCurrent = false
        case .blocked, .tookEffect: break
        }
    }
}

extension PodMove {
    init(draining message: MartletSchedulingV1.PodMove) {
        self.init(message)
        isDrain = true
    }
}
