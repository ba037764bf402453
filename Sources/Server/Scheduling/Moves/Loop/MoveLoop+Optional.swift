import APIClient
import APIErrors
import Kubernetes
import Scheduler
import SchedulerEngine
import Wire

/// What the moves of a rebalancing have to respect. They are optional, so the loop gives up those that do not work.
struct OptionalScope {
    /// How long moves wait while nothing happens that could help them.
    static let patience: Duration = .seconds(30)

    var options: PlanOptions
    /// A replacement on one of these does not help.
    var closedNodes: Set<String> = []
}

extension MoveLoop {
    /// Why an optional move waits, although the gate may be open.
    func hesitation(of move: Move, _ gate: Gate, _ state: WorkloadState) -> Move.Wait? {
        guard gate.pod.isReady else { return nil }
        if move.isDetached {
            let isReplaced: Bool = move.isHelpful && state.replacement(for: move)?.state.phase == .settled
            return isReplaced ? nil : Move.Wait(.gate, "its ReplicaSet has no proven replacement")
        }
        guard state.owner?.isSettled != false, gate.siblings.allSatisfy(\.isReady) else {
            return Move.Wait(.gate, "its workload is not fully ready, or is changing")
        }
        let mayEvict: Bool = !move.planned.surges || state.surgeObstacle(for: move, gate) == nil
        return mayEvict ? nil : Move.Wait(.gate, "it cannot surge as planned")
    }

    /// Why an optional move is given up now.
    ///
    /// - Parameter pod: nil if it has left.
    func setback(of move: inout Move, _ pod: CoreV1.Pod?, _ state: WorkloadState) async throws(APIError) -> Setback? {
        guard let scope else { return nil }
        let name: PodName = move.planned.pod
        if let pod, let reason = try await change(of: move, pod, state, scope) {
            return Setback(.passing, "pod \(name) has not moved, because \(reason)")
        }
        if pod == nil, state.isTerminating, !move.isHelpful { move.since = now }
        let seconds: Int = (state.owner ?? OwnerDescription(replicas: 1)).startSecondsMax
        let isLate: Bool = now - move.since > .seconds(seconds) + state.probation
        guard move.isDetached || move.hasLeft, let (new, newState) = state.replacement(for: move) else {
            return isLate ? Setback(.passing, "pod \(name) has got no replacement in \(seconds) seconds") : nil
        }
        // An evicted pod may exclude a node until it has ended, by anti-affinity or with a volume.
        if let reason = newState.unschedulability, move.isDetached || !state.isTerminating {
            return Setback(.rejected, "the replacement of pod \(name) has no node (\(reason))")
        }
        if let pod, let loss = state.gate(for: move, pod).loss {
            return Setback(.rejected, "the replacement of pod \(name) lacks \(loss)")
        }
        // An image may be pulled at the second attempt.
        if let failure = new.failure, new.hasRestarted || !state.isSettling {
            return Setback(.failed(.notAvailable), "the replacement of pod \(name) \(failure)")
        }
        if isLate, newState.phase != .settled {
            return Setback(.failed(.notAvailable), "pod \(name) has no ready replacement after \(seconds) seconds")
        }
        guard !new.spec.nodeName.isEmpty, !move.isHelpful else { return nil }
        if let reason = try await objection(to: new, of: move, scope) {
            let place: String = "the replacement of pod \(name) has got \(new.spec.nodeName)"
            return Setback(move.hasLeft ? .futile : .rejected, "\(place), which does not help: \(reason)")
        }
        move.isHelpful = true
        return nil
    }

    /// What has changed since the plan, so that the pod should stay.
    private func change(
        of move: Move, _ pod: CoreV1.Pod, _ state: WorkloadState, _ scope: OptionalScope
    ) async throws(APIError) -> String? {
        if move.isDetached, state.leases.isHeldByOther(pod, now: now) { return "another run is moving it" }
        if state.owner?.isSuperseded == true || state.replicas == 0 { return "its workload has changed" }
        return try await cluster.ask { [planned = move.planned, owner = state.owner, options = scope.options, now] in
            $0.obstacle(to: planned, owner, options: options, nowSeconds: now.seconds)
        }
    }

    /// Why the node that the scheduler has chosen does not serve the plan; nil if it does.
    private func objection(to new: CoreV1.Pod, of move: Move, _ scope: OptionalScope) async throws(APIError) -> String?
    {
        let node: String = new.spec.nodeName
        if node == move.planned.from || scope.closedNodes.contains(node) { return "that node is to lose pods" }
        let isSelected: Bool = try await cluster.ask { [selector = scope.options.nodes] in
            $0.node(named: node).map { selector.accepts($0.labels) } ?? true
        }
        guard isSelected else { return "that node does not match the node selector" }
        guard move.planned.balances != nil else { return nil }
        var placed: PodMove = move.planned
        placed.to = node
        var limits = ConsolidationLimits()
        limits.options = scope.options
        limits.options.balances = true
        limits.placed = PlacedMove(placed, pod: move.pod, replacement: new.name)
        if let kept = try await cluster.plan(limits).keptNodes.first { return kept.message }
        // The mark keeps later plans from moving the pod again soon.
        try await client.annotate(new, [MoveAnnotation.replaces: move.uid])
        return nil
    }
}
