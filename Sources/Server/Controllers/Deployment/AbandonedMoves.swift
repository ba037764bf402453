import APIClient
import Kubernetes
import Wire

/// Gives a detached pod back to its ReplicaSet when the run that moves it has stopped renewing its lease. The pod would
/// otherwise outlive rollouts and scale-downs.
enum AbandonedMoves {
    /// Longer than another run waits before it takes a move over.
    static let silenceMax: Duration = .seconds(30)
    /// Renewals do not start a reconcile.
    private static let checkInterval: Duration = .seconds(5)
    private static let leaseLengthMax: Int = 64

    /// The name of a timer that starts again with each renewal.
    static func timer(of detached: DetachedPod) -> String {
        "\(detached.pod.metadata.uid) \(detached.lease.prefix(leaseLengthMax))"
    }

    /// A write fails if the lease has been renewed meanwhile.
    static func decide(_ pods: [DetachedPod], timers starts: TimerTable.Starts, now: Duration) -> Decision {
        let abandoned: [DetachedPod] = pods.filter { now - (starts[timer(of: $0)] ?? now) >= silenceMax }
        return Decision(
            writes: abandoned.map { Write.update($0.returned.tree) }, requeueAfter: pods.isEmpty ? nil : checkInterval)
    }
}
