import APIClient
import APIErrors
import Kubernetes
import Scheduler
import SchedulerEngine
import Wire

/// Executes one plan that frees or balances nodes, for `martlet rebalance` and for the policy.
///
/// It closes the nodes that should get no pods, and lets a ``MoveLoop`` move the plan's pods. If a move is given up, its
/// node keeps its other pods too, and is opened again.
struct Rebalancing {
    /// Largest number of moves in progress.
    static let runningMax: Int = 64

    /// The moves that have not begun, in order.
    private(set) var planned: [Move] = []
    private(set) var loop: MoveLoop
    private var retries: Retries = Retries()
    /// The nodes that are to become empty, or to lose load.
    private var sources: Set<String>
    /// Those that are to become empty, and have not been seen so.
    private var unfreed: Set<String>
    /// Sources that may be empty, but that the replacement of an evicted pod may need.
    private(set) var neededNodes: Set<String> = []
    private var emptyNodes: Set<String> = []
    /// Empty nodes that the plan starts to use, and the sources that need them.
    private let opened: Set<String>
    private let lastSources: Set<String>

    init(
        _ moves: [PodMove], options: PlanOptions, probation: Duration, mover: Mover, in cluster: any MovedCluster
    ) async throws(APIError) {
        let crowding: Crowding = try await cluster.ask { Crowding(in: $0) }
        loop = MoveLoop(cluster, mover: mover, scope: OptionalScope(options: options, crowding: crowding))
        unfreed = Set(moves.filter(\.freesSource).map(\.from))
        sources = unfreed.union(moves.filter { $0.balances == .usage }.map(\.from))
        opened = Set(moves.filter { $0.freesSource && $0.opensNode }.map(\.to))
        lastSources = Set(moves.filter { $0.freesSource && $0.opensNode }.map(\.from))
        let now: Timestamp = cluster.now
        let pods: [PodDescription?] = try await cluster.ask { engine in moves.map { engine.pod(of: $0) } }
        for case (let move, let pod?) in zip(moves, pods) {
            planned.append(Move(move, pod: pod, probation: probation, now: now))
        }
        guard moves.contains(where: { $0.freesSource || $0.balances == .nodes }) else { return }
        emptyNodes = Set(try await cluster.ask { $0.emptyNodes(options, nowSeconds: now.seconds) }.keys)
        emptyNodes.subtract(moves.filter { !$0.freesSource }.map(\.to))
    }

    var isOver: Bool { unfinished.isEmpty }

    private var unfinished: [Move] { planned + retries.waiting + loop.running }

    var closedNodes: Set<String> {
        sources.union(emptyNodes).subtracting(isInLastStage ? opened : []).union(retries.closedNodes)
    }

    /// The opened nodes stay closed until the other sources are empty, whose pods would take their room.
    private var isInLastStage: Bool { unfinished.allSatisfy { lastSources.contains($0.planned.from) } }

    /// Tries all moves as dry runs, and accepts the downtime of single replicas if the options allow it.
    mutating func preview() async throws(APIError) -> [(move: Move, preview: MovePreview)] {
        var trial: MoveLoop = loop
        for move in planned { trial.add(move) }
        let previews: [String: MovePreview] = try await trial.previews()
        for (index, move) in planned.enumerated() where loop.scope?.options.allows(.singleReplicas) == true {
            guard let preview = previews[move.uid], preview.gate.replicas == 1 else { continue }
            planned[index].acceptedDowntime = Set(preview.outages())
        }
        return planned.compactMap { move in previews[move.uid].map { (move, $0) } }
    }

    /// Begins further moves, one for each workload. Call it only when ``closedNodes`` are closed.
    ///
    /// - Returns: How many have begun.
    mutating func begin(countMax: Int) -> Int {
        guard retries.closedNodes.isEmpty else { return 0 }
        var busy: Set<String> = Set((loop.running + retries.waiting).map(\.workload))
        let isLast: Bool = isInLastStage
        var count: Int = 0
        for var move in planned.sorted(by: { $0.pod.priority > $1.pod.priority }) where count < countMax {
            guard isLast || !lastSources.contains(move.planned.from), busy.insert(move.workload).inserted else {
                continue
            }
            move.startedAt = loop.now
            move.since = loop.now
            loop.add(move)
            count += 1
        }
        planned.removeAll { [running = loop.moves] in running[$0.uid] != nil }
        return count
    }

    /// Lets the running moves end.
    mutating func beginNoMore() {
        planned = []
        retries.remove()
    }

    mutating func cancel() {
        planned = []
        retries = Retries()
        sources = []
        emptyNodes = []
        neededNodes.formUnion(loop.running.filter { $0.hasLeft && $0.replacement == nil }.map(\.planned.from))
        loop.cancel()
    }

    mutating func step() async -> [MoveEvent] {
        let closed: Set<String> = closedNodes
        loop.scope?.closedNodes = closed
        var events: [MoveEvent] = []
        for event in await loop.step() {
            if case .gaveUp(let move, let setback) = event {
                if sources.contains(move.planned.from), retries.add(move, after: setback) {
                    loop.cluster.warn("\(setback.message); the move is repeated without that node")
                    continue
                }
                giveUp(like: move)
            }
            events.append(event)
        }
        retries.step(&loop)
        let busy: Set<String> = Set(unfinished.map(\.planned.from))
        for node in unfreed.subtracting(busy).subtracting(neededNodes).sorted() {
            do throws(APIError) {
                guard try await !loop.cluster.ask({ $0.isInUse(nodeNamed: node) }) else { continue }
            } catch { break }  // The task is cancelled.
            unfreed.remove(node)
            events.append(.freed(node: node))
        }
        return events
    }

    /// Gives up the moves that have lost their purpose with this one.
    private mutating func giveUp(like failed: Move) {
        let node: String = failed.planned.from
        func isAffected(_ move: Move) -> Bool {
            failed.planned.freesSource ? move.planned.from == node : move.workload == failed.workload
        }
        planned.removeAll(where: isAffected)
        retries.remove(where: isAffected)
        // The replacement of an evicted pod is still watched.
        loop.cancel { isAffected($0) && !$0.hasLeft }
        if failed.hasLeft, failed.replacement == nil { neededNodes.insert(node) }
        if failed.planned.freesSource || failed.hasLeft { sources.remove(node) }
    }
}
