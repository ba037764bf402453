import APIClient
import Kubernetes
import Wire

/// When a node last renewed its lease or status, by the clock of this process.
struct NodeHealth: Hashable, Sendable {
    /// Timestamp of the node's last status report, by its own clock. It is only compared for changes, because that
    /// clock may be set back.
    private var reportedAt: Timestamp?
    /// When the node was last heard, by the ``ListeningClock``.
    private(set) var heardAt: Duration

    /// A newly observed node gets the full grace period.
    init(uptime: Duration) { heardAt = uptime }

    /// The health of a node whose present status had been written at `writtenAt`.
    init(_ node: CoreV1.Node, writtenAt: Duration) {
        reportedAt = node.status.readyCondition?.lastHeartbeatTime
        heardAt = writtenAt
    }

    /// Records the latest renewals of a node.
    ///
    /// - Parameter renewedAt: When the node last renewed its lease, by the same clock as `uptime`; nil if it has none.
    mutating func listen(_ node: CoreV1.Node, renewedAt: Duration?, uptime: Duration) {
        if let reported = node.status.readyCondition?.lastHeartbeatTime, reported != reportedAt {
            (reportedAt, heardAt) = (reported, uptime)
        }
        if let renewedAt { heardAt = max(heardAt, renewedAt) }
    }

    /// Returns the remaining time before the node counts as unhealthy.
    func remainingGrace(_ grace: Duration, uptime: Duration) -> Duration { heardAt + grace - uptime }
}

extension ControllerContext {
    /// When every healthy node has had the time to report, after a start or a loss of the quorum.
    var hearsNodesAt: Duration { timers.clock.listeningSince + settings.nodeMonitorGrace }
}
