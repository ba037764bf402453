import APIClient
import APIErrors
import Kubernetes
import Scheduler
import SchedulerEngine
import Wire

/// Watches the replacements of a rebalancing after their moves, since a pod may fail only under load.
struct MovedPods {
    private static let watchDuration: Duration = .seconds(600)

    private struct Replacement {
        var name: PodName
        var move: Move
        var until: Timestamp
        /// Set when it is first seen in good health. A later pod may have the same name.
        var uid: String?
    }

    private var replacements: [Replacement] = []

    /// Adds the replacements of these events, and returns an event for each earlier one that has failed.
    mutating func observe(_ events: [MoveEvent], in cluster: any MovedCluster) async throws(APIError) -> [MoveEvent] {
        let now: Timestamp = cluster.now
        for case .replaced(let move, let name, _) in events {
            replacements.append(Replacement(name: name, move: move, until: now + Self.watchDuration))
        }
        replacements.removeAll { $0.until <= now }
        guard !replacements.isEmpty else { return [] }
        let health: [(uid: String, isGood: Bool)?] = try await cluster.ask {
            [names = replacements.map(\.name)] engine in
            names.map { engine.health(of: $0) }
        }
        var failures: [MoveEvent] = []
        for (index, pod) in replacements.enumerated() {
            guard let (uid, isGood) = health[index] else { continue }
            if isGood, pod.uid == nil { replacements[index].uid = uid }
            guard !isGood, pod.uid == uid else { continue }
            let message =
                "pod \(pod.name), the replacement of \(pod.move.pod.name.name), has failed after its probation"
            failures.append(.gaveUp(pod.move, Setback(.failed(.failedLater), message)))
        }
        if !failures.isEmpty { replacements = [] }
        return failures
    }
}
