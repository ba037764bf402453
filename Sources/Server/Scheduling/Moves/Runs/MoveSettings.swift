import Kubernetes
import Scheduler
import Wire

/// What `martlet drain` or `martlet rebalance` is asked to do.
package struct MoveSettings: Sendable {
    /// The flags of `kubectl drain`.
    package struct Drain: Sendable {
        package var nodes: [String] = []
        /// Label selectors; empty for no nodes, and for all pods.
        package var nodeSelector = ""
        package var podSelector = ""
        package var evictsBarePods = false
        package var ignoresDaemonSets = false
        package var deletesEmptyDirData = false
        /// Pods neither surge nor pass the gate, as with kubectl.
        package var allowsDowntime = false
        /// Pods are deleted instead, and budgets are ignored. Needs ``allowsDowntime``.
        package var disablesEviction = false
        /// nil for each pod's own.
        package var gracePeriodSeconds: Int?
        /// A pod whose deletion is overdue by this time counts as gone; nil to wait for it.
        package var overdueMax: Duration?

        package init() {}
    }

    /// nil to rebalance.
    package var drain: Drain?
    package var plan = MartletSchedulingV1.ConsolidationSpec()
    package var planner: ClusterMirror.Settings = ClusterMirror.Settings()
    package var probation: Duration = RebalanceRequest.defaultProbation
    package var timeout: Duration?
    package var isDryRun = false
    /// Whether a rebalancing leaves the nodes that it has freed cordoned.
    package var cordonsFreedNodes: Bool = false

    package init() {}
}
