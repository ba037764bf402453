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
    var crowding: Crowding = Crowding()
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
        var placed: PodMove = move.planned
        placed.to = new.spec.nodeName
        if let setback = try await objection(to: placed.to, of: move, scope) { return setback }
        move.unjudged = PlacedMove(placed, pod: move.pod, replacement: new.name)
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

    /// Why the node that the scheduler has chosen is outside of the plan; nil if it is not.
    private func objection(to node: String, of move: Move, _ scope: OptionalScope) async throws(APIError) -> Setback? {
        if node == move.planned.from || scope.closedNodes.contains(node) {
            return move.setback(on: node, "that node is to lose pods")
        }
        let isSelected: Bool = try await cluster.ask { [selector = scope.options.nodes] in
            $0.node(named: node).map { selector.accepts($0.labels) } ?? true
        }
        // A repetition would taint a node that the user has excluded.
        return isSelected ? nil : move.finalSetback(on: node, "that node does not match the node selector")
    }

    /// Applies the plan's rules to the nodes that replacements have got. That copies the cluster, so it is done for all
    /// of a step's moves at once.
    ///
    /// - Returns: Why a move does not help, by its pod.
    func objections(to placed: [PlacedMove], _ scope: OptionalScope) async throws(APIError) -> [PodName: String] {
        var limits = ConsolidationLimits()
        limits.options = scope.options
        limits.options.balances = placed.contains { !$0.move.freesSource }
        limits.crowding = scope.crowding
        limits.placed = placed
        let kept: [MartletSchedulingV1.KeptNode] = try await cluster.plan(limits).keptNodes
        var found: [PodName: String] = [:]
        for one in placed {
            found[one.pod.name] = kept.first { $0.pod == "\(one.pod.name)" }?.message
            // The mark keeps later plans from moving the pod again soon.
            if found[one.pod.name] == nil, !one.move.freesSource, let new = try await client.pod(named: one.replacement)
            {
                try await client.annotate(new, [MoveAnnotation.replaces: one.move.uid])
            }
        }
        return found
    }
}

extension Move {
    /// For a replacement that has got the wrong node, if the move may be repeated without that node.
    func setback(on node: String, _ reason: String) -> Setback {
        var setback: Setback = finalSetback(on: node, reason)
        if node != planned.from { setback.wrongNode = node }
        return setback
    }

    func finalSetback(on node: String, _ reason: String) -> Setback {
        let place: String = "the replacement of pod \(planned.pod) has got \(node)"
        return Setback(hasLeft ? .futile : .rejected, "\(place), which does not help: \(reason)")
    }
}
