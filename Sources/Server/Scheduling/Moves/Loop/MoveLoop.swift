import APIClient
import APIErrors
import Kubernetes
import Scheduler
import SchedulerEngine
import Wire

/// Moves pods off closed nodes, for the commands and for the policy. The cluster's scheduler places every replacement.
///
/// Each step reads the pods and decides anew. It detaches a pod that can surge, so that its ReplicaSet replaces it, and
/// evicts a pod whose ``Gate`` is open. Higher priorities go first, and a workload moves at its ``MovePace``.
struct MoveLoop {
    /// How long a refused request is not repeated.
    static let retryInterval: Duration = .seconds(2)

    let cluster: any MovedCluster
    let mover: Mover
    /// nil if the pods have to leave, so that no move is given up.
    var scope: OptionalScope?
    /// nil for each pod's own.
    var gracePeriodSeconds: Int?

    /// By UID. Those that are over are removed.
    private(set) var moves: [String: Move] = [:]
    /// By the key of their moves.
    private(set) var workloads: [String: WorkloadState] = [:]
    private let holder: String = Leases.newHolder()
    /// The UIDs of the moves, in the order in which they were added.
    private var order: [String] = []
    private var failedNodes: Set<String> = []
    private var events: [MoveEvent] = []
    /// When a move last did something, or waited for something that ends by itself.
    private var progressAt: Timestamp = .zero

    init(_ cluster: any MovedCluster, mover: Mover, scope: OptionalScope? = nil) {
        self.cluster = cluster
        self.mover = mover
        self.scope = scope
    }

    var now: Timestamp { cluster.now }
    var client: any APIClient { cluster.client }
    /// In the order in which they were added.
    var running: [Move] { order.compactMap { moves[$0] } }

    mutating func add(_ move: Move) {
        guard moves.updateValue(move, forKey: move.uid) == nil else { return }
        order.append(move.uid)
        progressAt = now
    }

    /// The next steps give the pods back that these moves have detached.
    mutating func cancel(where isCancelled: (Move) -> Bool = { _ in true }) {
        for move in running where isCancelled(move) { moves[move.uid]?.isCancelled = true }
    }

    mutating func step() async -> [MoveEvent] {
        guard !moves.isEmpty else { return [] }
        var done: Set<String> = []
        for move in running.sorted(by: { $0.pod.priority > $1.pod.priority }) where done.insert(move.workload).inserted
        {
            do throws(APIError) { try await advance(move.workload) } catch {
                // These only mean that a pod has changed since it was read.
                if error.isConflict || error.isNotFound { continue }
                cluster.warn("the move of pod \(move.planned.pod) is delayed: \(error.message)")
                moves[move.uid]?.wait = Move.Wait(.request, "a request fails: \(error.message)")
            }
        }
        await judgePlacements()
        if moves.values.contains(where: { $0.wait?.isPassing != false }) { progressAt = now }
        if scope != nil, now - progressAt > OptionalScope.patience { giveUpWaiting() }
        order = order.filter { moves[$0] != nil }
        let keys: Set<String> = Set(moves.values.map(\.workload))
        workloads = workloads.filter { keys.contains($0.key) }
        defer { events = [] }
        return events
    }

    private mutating func judgePlacements() async {
        let placed: [PlacedMove] = running.compactMap(\.unjudged)
        guard let scope, !placed.isEmpty else { return }
        for one in placed { moves[one.move.uid]?.unjudged = nil }
        do throws(APIError) {
            let reasons: [PodName: String] = try await objections(to: placed, scope)
            for one in placed {
                guard var move = moves[one.move.uid] else { continue }
                let setback: Setback? = reasons[one.pod.name].map { move.setback(on: one.move.to, $0) }
                if let setback { giveUp(&move, setback) } else { move.isHelpful = true }
                moves[move.uid] = move
            }
        } catch {
            cluster.warn("the nodes of replacements could not be checked: \(error.message)")
            for one in placed { moves[one.move.uid]?.wait = Move.Wait(.request, "a request fails: \(error.message)") }
        }
    }

    private mutating func giveUpWaiting() {
        for var move in running where !move.isCancelled {
            let reason: String = move.wait?.message ?? "its replacement is missing"
            giveUp(&move, Setback(.passing, "pod \(move.planned.pod) has not moved, because \(reason)"))
            moves[move.uid] = move
        }
    }

    private mutating func giveUp(_ move: inout Move, _ setback: Setback) {
        move.isCancelled = true
        events.append(.gaveUp(move, setback))
    }

    // MARK: Reading

    /// Reads a workload's pods from the API server.
    mutating func read(_ key: String) async throws(APIError) -> WorkloadState {
        var state: WorkloadState = workloads[key] ?? WorkloadState(leases: Leases(holder: holder))
        let own: [Move] = running.filter { $0.workload == key }
        guard let first = own.first else { return state }
        var pods: [CoreV1.Pod] = []
        if let selection = state.selection {
            pods = try await client.list(CoreV1.Pod.self, namespace: first.pod.name.namespace, selection)
                .filter { $0.described.workloadTitle == key }
        }
        // A pod may have lost the labels of its workload.
        for move in own where !move.hasLeft && !pods.contains(where: { $0.metadata.uid == move.uid }) {
            guard let pod = try await client.pod(named: move.pod.name), pod.metadata.uid == move.uid else { continue }
            guard state.selection == nil, move.pod.isLongRunning, move.owner != nil else {
                pods.append(pod)
                continue
            }
            state.selection = try await client.siblings(of: pod)
            workloads[key] = state
            return try await read(key)
        }
        for pod in pods { if let set = DetachedPod(pod)?.setUID { moves[pod.metadata.uid]?.owner = set } }
        failedNodes = try await cluster.ask { $0.failedNodes }
        let owners: [String: OwnerDescription] = cluster.owners
        let owner: OwnerDescription? = own.compactMap { moves[$0.uid]?.owner }.compactMap { owners[$0] }.first
        state.observe(pods, owner: owner, probation: first.probation, failedNodes: failedNodes, now: now)
        workloads[key] = state
        return state
    }

    /// Adds what depends on the pod, and reads the pods of other workloads that an eviction would rely on.
    mutating func addDependents(to gate: inout Gate, of move: Move) async throws(APIError) {
        gate.dependents = try await cluster.dependents(
            of: move.pod.name, sources: Set(moves.values.map(\.planned.from)))
        let now: Timestamp = now
        for dependent in gate.dependents {
            let known: [PodState] = gate.siblings + gate.foreignPods
            let names: Set<PodName> = Set(dependent.others)
            if known.contains(where: { $0.isProven && names.contains($0.name) }) { continue }
            for name in dependent.others where !known.contains(where: { $0.name == name }) {
                guard let pod = try await client.pod(named: name), !pod.metadata.isBeingDeleted,
                    let state = workloads[move.workload]?.state(of: pod, failedNodes: failedNodes, now: now)
                else { continue }
                gate.foreignPods.append(state)
                if state.isProven { break }
            }
        }
    }

    // MARK: Deciding

    private mutating func advance(_ key: String) async throws(APIError) {
        var state: WorkloadState = try await read(key)
        var hasActed: Bool = false
        // A budget or a webhook that has refused one pod may let another go.
        let own: [Move] = running.filter { $0.workload == key }.sorted {
            ($0.isDetached ? 0 : 1, $0.retryAt) < ($1.isDetached ? 0 : 1, $1.retryAt)
        }
        for var move in own {
            var isOver: Bool = false
            defer { moves[move.uid] = isOver ? nil : move }
            guard let pod = state.pod(of: move), !move.hasLeft else {
                if !move.hasLeft, let served = move.servedAtRequest { events.append(.evicted(move, served)) }
                move.hasLeft = true
                isOver = try await follow(&move, workloads[key] ?? state)
                continue
            }
            try await keepLease(of: pod, &move, state)
            if !move.isCancelled, let setback = try await setback(of: &move, pod, state) { giveUp(&move, setback) }
            if move.isCancelled || move.isDetached && state.replicas == 0 {
                try await giveBack(pod, of: move, state)
                isOver = move.isCancelled
            } else if !hasActed || !pod.isReady, try await act(on: pod, &move, state) {
                progressAt = now
                hasActed = hasActed || pod.isReady && move.pace.movesMax == 1 && !move.isConfined
                // The next pod's gate has to see this move.
                if pod.isReady, !hasActed { _ = try await read(key) }
                state = workloads[key] ?? state
            }
        }
    }

    private mutating func keepLease(of pod: CoreV1.Pod, _ move: inout Move, _ state: WorkloadState)
        async throws(APIError)
    {
        let detachment: Detachment? = Detachment(on: pod)
        move.isDetached = detachment != nil
        guard let detachment else {
            // It may be left from an eviction without a response.
            if state.leases.isOwn(pod), now >= move.retryAt { try await client.setLease(nil, of: pod) }
            return
        }
        move.earlierPods =
            move.earlierPods ?? Set(state.pods.filter { !detachment.isReplacement($0) }.map(\.metadata.uid))
        move.replacement = state.replacement(for: move).flatMap {
            $0.pod.spec.nodeName.isEmpty ? nil : $0.state.name.name
        }
        if !move.isCancelled, state.leases.isDue(pod, now: now) {
            try await client.setLease(state.leases.renewal(now: now), of: pod)
        }
    }

    /// Follows the replacement of a pod that has left. Returns whether the move is over.
    private mutating func follow(_ move: inout Move, _ state: WorkloadState) async throws(APIError) -> Bool {
        guard !move.isCancelled, move.earlierPods != nil, move.pod.isLongRunning, move.owner != nil else { return true }
        let new: (pod: CoreV1.Pod, state: PodState)? = state.replacement(for: move)
        let node: String = new?.pod.spec.nodeName ?? ""
        if !node.isEmpty { move.replacement = new?.state.name.name }
        move.wait = nil
        if scope != nil, !move.isDetached {
            if let setback = try await setback(of: &move, nil, state) {
                giveUp(&move, setback)
                return true
            }
            guard new?.state.phase == .settled, move.isHelpful else { return new == nil && !state.isSettling }
        }
        guard let new, !node.isEmpty else { return new?.state.unschedulability != nil || !state.isSettling }
        workloads[move.workload]?.replacements.insert(new.pod.metadata.uid)
        events.append(.replaced(move, by: new.pod.name, on: node))
        return true
    }

    /// Detaches or evicts the pod, or notes why it waits. Returns whether it did one of the two.
    private mutating func act(on pod: CoreV1.Pod, _ move: inout Move, _ state: WorkloadState) async throws(APIError)
        -> Bool
    {
        var gate: Gate = state.gate(for: move, pod)
        if let wait = waitInWorkload(of: move, gate, state) {
            move.wait = wait
            return false
        }
        guard now >= move.retryAt else { return false }
        var admission: Admission?
        if !move.isDetached, scope == nil || move.planned.surges, state.surgeObstacle(for: move, gate) == nil {
            let result: Admission = await client.admission(ofReplacing: pod)
            admission = result
            let mayDetach: Bool = scope == nil ? result.allowsSurge : result.objection == nil
            if mayDetach, try await detach(pod, &move, state) { return true }
            if scope != nil { return refuse(&move, after: result) }
        }
        try await addDependents(to: &gate, of: move)
        if let wait = waitAtGate(of: move, gate) {
            move.wait = admission?.loss.map { Move.Wait(.lacks($0)) } ?? wait
            if admission != nil { move.retryAt = now + Self.retryInterval }
            return false
        }
        if !move.isDetached, !pod.hasEnded, move.owner != nil {
            if admission == nil { admission = await client.admission(ofReplacing: pod) }
            if let admission, admission.loss != nil || scope != nil && admission.objection != nil {
                return refuse(&move, after: admission)
            }
        }
        return try await evict(pod, &move, gate)
    }

    private func waitInWorkload(of move: Move, _ gate: Gate, _ state: WorkloadState) -> Move.Wait? {
        if gate.pod.isDetached, gate.pod.isClaimed {
            return Move.Wait(.gate, "another run is moving it", isPassing: true)
        }
        return gate.obstacleInWorkload.map { Move.Wait($0) } ?? (scope == nil ? nil : hesitation(of: move, gate, state))
    }

    private func waitAtGate(of move: Move, _ gate: Gate) -> Move.Wait? {
        if let obstacle = gate.obstacle { return Move.Wait(obstacle) }
        guard gate.pod.isReady, move.pod.isLongRunning,
            let first = running.first(where: { $0.pod.priority > move.pod.priority && $0.mayPreempt })
        else { return nil }
        let message: String = "the replacement of \(first.pod.name) could preempt its own, to avoid downtime"
        return Move.Wait(.gate, message, isPassing: true)
    }

    /// Notes that a replacement's dry run, or the detaching, keeps the pod. Returns false.
    private mutating func refuse(_ move: inout Move, after admission: Admission) -> Bool {
        let objection: String = admission.objection ?? "it cannot be detached from its ReplicaSet"
        move.wait = admission.loss.map { Move.Wait(.lacks($0)) } ?? Move.Wait(.request, objection)
        move.retryAt = now + Self.retryInterval
        // Other surges return the quota that they hold.
        if scope != nil, !admission.exceedsQuota {
            giveUp(&move, Setback(.rejected, "pod \(move.planned.pod) cannot move, because \(objection)"))
        }
        return false
    }

    // MARK: Writing

    /// Returns false if that is forbidden.
    private mutating func detach(_ pod: CoreV1.Pod, _ move: inout Move, _ state: WorkloadState) async throws(APIError)
        -> Bool
    {
        let lease: String = state.leases.renewal(now: now)
        guard try await client.detach(pod, among: state.pods, by: mover, lease: lease, isDryRun: false) == nil else {
            return false
        }
        move.earlierPods = Set(state.pods.map(\.metadata.uid))
        move.isDetached = true
        move.isHelpful = false
        move.since = now
        move.wait = Move.Wait(.missing)
        events.append(.detached(move))
        return true
    }

    /// A run takes the pod's lease, and then reads the gate again. So of two runs that evict at the same time, at least
    /// one sees the other's lease.
    private mutating func evict(_ pod: CoreV1.Pod, _ move: inout Move, _ first: Gate) async throws(APIError) -> Bool {
        // Asking a budget changes nothing, unlike taking the lease.
        if move.wait?.cause == .budget, let error = try await refusal(of: move, isDryRun: true),
            error.isOfDisruptionBudget
        {
            return note(error, of: &move)
        }
        var gate: Gate = first
        let takesLease: Bool = gate.pod.isReady && move.pod.isLongRunning
        if takesLease {
            try await client.setLease(Leases(holder: holder).renewal(now: now), of: pod)
            let state: WorkloadState = try await read(move.workload)
            guard let current = state.pod(of: move) else { return false }
            gate = state.gate(for: move, current)
            try await addDependents(to: &gate, of: move)
            var wait: Move.Wait? = waitInWorkload(of: move, gate, state) ?? waitAtGate(of: move, gate)
            if wait == nil, try await hasChanged(ownerOf: current) || gate.pod.isDetached != move.isDetached {
                wait = Move.Wait(.gate, "its workload is changing", isPassing: true)
            }
            if let wait {
                move.wait = wait
                if !gate.pod.isDetached, state.leases.isOwn(current) { try await client.setLease(nil, of: current) }
                return false
            }
        }
        let earlier: Set<String> = Set((workloads[move.workload]?.pods ?? []).map(\.metadata.uid))
        if !move.isDetached { move.earlierPods = earlier }
        if let error = try await refusal(of: move, isDryRun: false) {
            move.servedAtRequest = gate.dependents
            // Without a response, the eviction may still happen.
            if takesLease, !move.isDetached, error.code <= 500 { try await client.setLease(nil, of: pod) }
            return note(error, of: &move)
        }
        move.hasLeft = true
        move.wait = nil
        move.since = now
        events.append(.evicted(move, gate.dependents))
        return true
    }

    /// Whether the controller is newer than the watch has shown, as ``EvictionFirst`` describes.
    private func hasChanged(ownerOf pod: CoreV1.Pod) async throws(APIError) -> Bool {
        guard let uid = pod.metadata.controllerReference?.uid, let known = cluster.owners[uid] else { return false }
        return try await client.owner(of: pod).map { $0.generation != known.generation } ?? false
    }

    /// Sends the eviction. Returns nil if it was accepted.
    private func refusal(of move: Move, isDryRun: Bool) async throws(APIError) -> APIError? {
        do throws(APIError) {
            try await client.evict(move.planned, gracePeriodSeconds: gracePeriodSeconds, isDryRun: isDryRun)
            return nil
        } catch {
            if error.isNotFound { throw error }
            return error
        }
    }

    /// Returns false.
    private mutating func note(_ refusal: APIError, of move: inout Move) -> Bool {
        move.wait = Move.Wait(refusal: refusal)
        move.retryAt = now + Self.retryInterval
        if scope != nil, refusal.isDenial {
            giveUp(&move, Setback(.rejected, "pod \(move.planned.pod) cannot be evicted: \(refusal.message)"))
        }
        return false
    }

    private func giveBack(_ pod: CoreV1.Pod, of move: Move, _ state: WorkloadState) async throws(APIError) {
        guard state.leases.isOwn(pod) else { return }
        guard let detachment = Detachment(on: pod) else { return try await client.setLease(nil, of: pod) }
        let isServing: Bool = state.gate(for: move, pod).pod.isReady
        try await cluster.giveBack(detachment, discardingAmong: isServing ? state.pods : [])
    }
}
