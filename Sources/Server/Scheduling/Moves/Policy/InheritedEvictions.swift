import APIClient
import APIErrors
import Kubernetes
import Scheduler
import SchedulerEngine
import Wire

/// The evictions of an earlier leader whose replacements have no node yet. That leader's nodes stay closed for them.
struct InheritedEvictions {
    /// Time for a controller to create a replacement, and for the scheduler to place it.
    private static let placementMax: Duration = .seconds(5)

    /// They stay in the status, so that the next leader inherits them too.
    let moves: [MartletSchedulingV1.PodMove]
    private var awaitedUntil: Timestamp

    /// Returns nil if there are none.
    init?(_ status: MartletSchedulingV1.RebalanceStatus?, now: Timestamp) {
        moves = (status?.moves ?? []).filter { $0.phase == EvictionFirst.phase }
        awaitedUntil = now + Self.placementMax
        if moves.isEmpty { return nil }
    }

    /// Returns whether the replacements have had their time. A StatefulSet creates one only when the old pod is gone.
    mutating func step(reader: any APIClient, now: Timestamp) async throws(APIError) -> Bool {
        for move in moves.map({ PodMove($0) }) {
            guard let pod = try await reader.pod(named: move.pod), pod.metadata.uid == move.uid else { continue }
            if pod.isEnding(now: now) { awaitedUntil = now + Self.placementMax }
        }
        return now >= awaitedUntil
    }

    /// An event for each node that they have freed.
    func freedNodes(in cluster: any MovedCluster) async throws(APIError) -> [MoveEvent] {
        let sources: Set<String> = Set(moves.map { PodMove($0) }.filter(\.freesSource).map(\.from))
        let freed: Set<String> = try await cluster.ask { engine in sources.filter { !engine.isInUse(nodeNamed: $0) } }
        return freed.sorted().map { .freed(node: $0) }
    }
}
