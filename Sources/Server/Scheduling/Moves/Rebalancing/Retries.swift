import Scheduler
import SchedulerEngine
import Wire

/// Repeats the surges whose replacements have got a node that breaks a rule of the plan.
///
/// The scheduler would choose that node again, so it is closed until the next replacement has a node. That would
/// disturb other moves, so one retry is placed at a time.
struct Retries {
    /// For a quorum in three zones, two of three nodes are wrong.
    private static let attemptsMax: Int = 16

    private(set) var waiting: [Move] = []
    /// The UID of the pod whose wrong nodes are closed.
    private var current: String?
    private var closedAt: Timestamp = .zero
    /// By the UID of the pod.
    private var wrongNodes: [String: Set<String>] = [:]

    /// No other move may begin while there are any.
    var closedNodes: Set<String> { current.flatMap { wrongNodes[$0] } ?? [] }

    /// Returns whether a move that was given up will be repeated.
    mutating func add(_ move: Move, after setback: Setback) -> Bool {
        guard let node = setback.wrongNode, move.planned.freesSource, !move.hasLeft,
            wrongNodes[move.uid, default: []].count + 1 < Self.attemptsMax,
            wrongNodes[move.uid, default: []].insert(node).inserted
        else { return false }
        var next = Move(move.planned, pod: move.pod, probation: move.probation, now: move.startedAt)
        next.acceptedDowntime = move.acceptedDowntime
        waiting.append(next)
        if current == move.uid { current = nil }
        return true
    }

    mutating func remove(where isRemoved: (Move) -> Bool = { _ in true }) { waiting.removeAll(where: isRemoved) }

    /// Closes the nodes of the next retry when no other replacement needs a node, and begins it once they are closed.
    mutating func step(_ loop: inout MoveLoop) {
        guard let uid = current else {
            guard loop.running.allSatisfy(\.isHelpful) else { return }
            let busy: Set<String> = Set(loop.running.map(\.workload))
            current = waiting.first { !busy.contains($0.workload) }?.uid
            closedAt = loop.now
            return
        }
        guard let index = waiting.firstIndex(where: { $0.uid == uid }) else {
            if loop.moves[uid].map({ $0.isHelpful || $0.isCancelled }) ?? true { current = nil }
            return
        }
        // A node that has been deleted never gets its taint.
        let closed: Set<String> = loop.mover.closedNodes(among: loop.cluster.markedNodes)
        guard closedNodes.isSubset(of: closed) || loop.now - closedAt > OptionalScope.patience else { return }
        waiting[index].since = loop.now
        loop.add(waiting.remove(at: index))
    }
}
