import APIClient
import APIErrors
import Kubernetes
import Scheduler
import SchedulerEngine
import Wire

/// Surges the pods of the nodes that other tools are draining, for `surgeOnCordon`. It runs beside a rebalancing.
struct CordonedNodes {
    /// Shortest time between two plans while pods are moving.
    private static let busyInterval: Duration = .seconds(1)

    private let cluster: any PolicyCluster
    private(set) var loop: MoveLoop
    /// One element for each pod that stays.
    private(set) var kept: [MartletSchedulingV1.KeptNode] = []
    private var basis: RebalanceProgress.Basis?
    private var madeAt: Timestamp = .zero
    private var nextPlanAt: Timestamp = .zero

    init(_ cluster: any PolicyCluster) {
        self.cluster = cluster
        loop = MoveLoop(cluster, mover: .policy)
    }

    /// Selectors, ages and the hourly limit do not apply.
    ///
    /// - Parameters:
    ///   - skipped: UIDs of the controllers whose pods stay.
    ///   - busy: The workloads that the rebalancing is moving.
    mutating func step(_ request: RebalanceRequest, skipped: Set<String>, busy: Set<String>) async -> [MoveEvent] {
        let leaving: Set<String> = request.surgesOnCordon && request.problem == nil ? cluster.markedNodes.leaving : []
        var limits = ConsolidationLimits()
        limits.sparedOwners = skipped
        limits.options.permissions = request.options.permissions
        loop.scope = OptionalScope(options: limits.options, closedNodes: leaving)
        loop.cancel { !leaving.contains($0.planned.from) }
        do throws(APIError) {
            if !leaving.isEmpty {
                limits.drainedNodes = try await cluster.ask { engine in leaving.filter { engine.isInUse(nodeNamed: $0) }
                }
            }
            try await planIfDue(limits, probation: request.probation, busy: busy)
        } catch { cluster.warn("no plan can be made for the cordoned nodes: \(error.message)") }
        return await loop.step()
    }

    private mutating func planIfDue(
        _ limits: ConsolidationLimits, probation: Duration, busy: Set<String>
    ) async throws(APIError) {
        let began: Timestamp = cluster.now
        let new = RebalanceProgress.Basis(changes: cluster.changes, limits: limits)
        guard !limits.drainedNodes.isEmpty else {
            kept = []
            basis = nil
            return
        }
        let isOld: Bool = new != basis || began - madeAt > RebalanceProgress.planAgeMax
        guard basis?.limits.drainedNodes != limits.drainedNodes || isOld && began >= nextPlanAt else { return }
        basis = new
        madeAt = began
        nextPlanAt = began + RebalanceProgress.planInterval
        let plan: MartletSchedulingV1.SchedulingSimulationStatus = try await cluster.plan(limits)
        let moves: [PodMove] = plan.moves.map { PodMove($0) }
        let pods: [PodDescription?] = try await cluster.ask { engine in moves.map { engine.pod(of: $0) } }
        var workloads: Set<String> = busy.union(loop.running.map(\.workload))
        for case (let planned, let pod?) in zip(moves, pods) where loop.moves.count < Rebalancing.runningMax {
            let move = Move(planned, pod: pod, probation: probation, now: cluster.now)
            if workloads.insert(move.workload).inserted { loop.add(move) }
        }
        report(plan.keptNodes.filter { $0.reason != KeptNode.Reason.moving.rawValue })
        // Planning takes at most a tenth of the time.
        let interval: Duration = loop.moves.isEmpty ? RebalanceProgress.planInterval : Self.busyInterval
        nextPlanAt = cluster.now + max(interval, (cluster.now - began) * 9)
    }

    /// Reports the reasons that are news.
    private mutating func report(_ new: [MartletSchedulingV1.KeptNode]) {
        let known: Set<String> = Set(kept.map(\.message))
        let passing: [String] = [KeptNode.Reason.recentFailure, .workloadNotReady].map(\.rawValue)
        for node in new where !known.contains(node.message) && !passing.contains(node.reason) { cluster.report(node) }
        kept = new
    }
}
