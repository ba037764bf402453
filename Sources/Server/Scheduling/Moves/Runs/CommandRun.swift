import APIClient
import APIErrors
import Kubernetes
import Scheduler
import SchedulerEngine
import Timeouts
import Wire

/// A cluster that a command rebalances or drains.
protocol CommandedCluster: MovedCluster {
    /// False while the watch of pods is interrupted.
    var isFollowingPods: Bool { get }

    /// Tells the user what is happening, unless it has said the same before.
    func say(_ line: String)
}

/// One run of `martlet drain` or `martlet rebalance`. It may end at any point, since it stores nothing but detached
/// pods, cordons and taints.
protocol CommandRun {
    var report: MoveReport { get set }

    /// Makes the plan, and changes nothing.
    mutating func prepare() async throws(APIError)
    mutating func start() async throws(APIError)
    /// Returns whether the run is over.
    mutating func step() async -> Bool
    /// Lets the next steps undo the open moves.
    mutating func stop(because reason: String)
    /// Completes the report.
    mutating func finish() async
}

extension CommandedCluster {
    func say(_ event: MoveEvent) {
        switch event {
        case .detached(let move): say("\(move.pod.name): its ReplicaSet starts a replacement")
        case .evicted(let move, _): say("\(move.pod.name): evicted from \(move.planned.from)")
        case .replaced(let move, let new, let node): say("\(move.pod.name): replaced by \(new.name) on \(node)")
        case .gaveUp(_, let setback): say(setback.message)
        // The result names the nodes whose pods have terminated.
        case .freed: break
        }
    }

    /// Says why pods stay, except during the usual start of a replacement.
    ///
    /// - Parameter remedy: Follows a reason of the gate.
    func sayWaits(of moves: [Move], remedy: String = "") {
        for move in moves where !move.hasLeft && !move.isCancelled {
            guard let wait = move.wait,
                now - move.since > (wait.isPassing ? move.probation + .seconds(10) : .seconds(2))
            else { continue }
            say("waiting: pod \(move.pod.name) stays while \(wait.message)\(wait.cause == .gate ? remedy : "")")
        }
    }

    func set(isCordoned: Bool, on node: String, isDryRun: Bool = false) async throws(APIError) {
        let patch = Patch(.merge, json: #"{"spec":{"unschedulable":\#(isCordoned ? "true" : "null")}}"#)
        _ = try await RetryRule(backoff: .milliseconds(100), timeLimit: .seconds(70)).run(
            advice: { result in
                if case .failure(let error) = result, !error.isRejection, !isDryRun { .backOff } else { .stop }
            },
            attempt: { (_: Duration) async throws(APIError) -> Message in
                try await client.patch(
                    ResourceAddress(CoreV1.Node.messageType, name: node), patch, WriteOptions(isDryRun: isDryRun))
            })
    }

    /// What a plan cannot check for lack of a permission.
    func unchecked() async throws(APIError) -> [String] {
        try await ask { $0.endpoints == nil }
            ? ["the endpoints of Services; grant list and watch for endpointslices"] : []
    }
}

extension MoveReport {
    /// Notes why the pods of these moves are still there.
    mutating func explain(_ moves: [Move]) {
        let byUID: [String: Move] = Dictionary(moves.map { ($0.uid, $0) }) { first, _ in first }
        for (index, pod) in pods.enumerated() {
            guard let move = byUID[pod.uid], !move.isCancelled else { continue }
            pods[index].wait = move.wait
            pods[index].reason = move.hasLeft ? "it is still terminating" : move.wait?.message ?? Self.notReached
        }
    }

    /// Notes the moves that a stopped run could not undo.
    mutating func explain(open moves: [Move]) {
        for (index, pod) in pods.enumerated() where moves.contains(where: { $0.uid == pod.uid && $0.isDetached }) {
            pods[index].reason = "its move could not be undone; run the command again to end it"
        }
    }

    static let notReached: String = "the run has ended before its move"
}
