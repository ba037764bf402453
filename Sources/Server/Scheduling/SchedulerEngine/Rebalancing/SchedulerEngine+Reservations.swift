// MARK: - Reserving

extension SchedulerEngine {
    /// Checks that a planned move is still possible, and keeps the place on its target for the replacement.
    ///
    /// - Parameter leaving: UIDs of all pods that the plan moves from the same node.
    public mutating func reserve(_ move: PodMove, leaving: Set<String>) -> ReservationResult {
        guard let pod = evictedPod(of: move), let owner = pod.description.owner, isAsPlanned(move, pod, leaving),
            let target = table.indexByName[move.to]
        else { return .outdated }
        guard reservations.places[owner] == nil else { return .workloadBusy }
        var budgets = EvictionBudgets(budgets.filter { $0.key.namespace == move.pod.namespace })
        if let obstacle = budgets.obstacle(to: pod.description) { return .blocked(obstacle.message) }
        guard fitsAgain(pod, on: target) else { return .blocked("pod \(move.pod) does not fit on \(move.to) now") }
        if let name = budgetWithoutSpare(for: pod.description) {
            return .blocked("pod \(move.pod) has the PodDisruptionBudget \(name), which has too few ready pods")
        }
        let place = Reservations.Place(
            move, owner: owner, awaitsReadiness: pod.description.mobility.isReady, lastPodNumber: podsEver)
        keep(place, like: pod)
        return .reserved(owner: owner)
    }

    /// Keeps the place of a move that another leader began. Call before the first decision.
    ///
    /// - Parameter replacement: Its name, if it is known.
    /// - Returns: false if the pod was not evicted.
    public mutating func resume(
        _ move: PodMove, owner: String, replacement: String?, startSeconds: Int64, now: Duration
    ) -> Bool {
        let evicted: PodEntry? = evictedPod(of: move)
        guard evicted?.description.isTerminating != false, reservations.places[owner] == nil else { return false }
        let place = Reservations.Place(move, owner: owner, awaitsReadiness: true, lastPodNumber: 0)
        if let replacement {
            guard let pod = pods[PodName(move.pod.namespace, replacement)] else { return false }
            place.replacement = pod
            keep(place, like: nil)
        } else {
            // The controller may not have created the replacement yet, and an earlier one may look like it.
            place.inherited = (startSeconds, adoptsAt: now + .seconds(10))
            keep(place, like: evicted ?? pods.values.first { $0.description.owner == owner })
        }
        return true
    }

    /// Ends the reservations of all other moves.
    ///
    /// - Parameters:
    ///   - uids: Of the evicted pods.
    ///   - waiting: The waiting pods that still need their room.
    public mutating func keepReservations(of uids: Set<String>, roomFor waiting: Set<PodName>) {
        for (owner, place) in reservations.places where !uids.contains(place.move.uid) {
            if let placeholder = place.placeholder { nominate(placeholder, to: nil) }
            reservations.places[owner] = nil
        }
        for (name, placeholder) in reservations.rooms where !waiting.contains(name) || pods[name]?.isWaiting != true {
            nominate(placeholder, to: nil)
            reservations.rooms[name] = nil
        }
    }

    /// The pod that a move evicts, until it is gone.
    private func evictedPod(of move: PodMove) -> PodEntry? {
        pods[move.pod].flatMap { $0.description.uid == move.uid ? $0 : nil }
    }

    private func isAsPlanned(_ move: PodMove, _ pod: PodEntry, _ leaving: Set<String>) -> Bool {
        guard pod.description.nodeName == move.from, !pod.description.isTerminating, anchor(of: pod.description) == nil,
            let source = table.indexByName[move.from].flatMap({ table.nodes[$0] }), source.description.anchor == nil,
            let target = table.indexByName[move.to], table.nodes[target]?.description.acceptsMoves == true
        else { return false }
        if let waiting = move.makesRoomFor { return pods[waiting]?.isWaiting ?? false }
        return (isInUse(target) || nominations.nodes.contains(move.to))
            && source.pods.allSatisfy { !$0.description.keepsNodeInUse || leaving.contains($0.description.uid) }
    }

    /// The name of the budget that evicting a ready pod would violate.
    ///
    /// The Eviction API reads a budget's status, which lags behind the pods, and they lag behind a failed node.
    private func budgetWithoutSpare(for pod: PodDescription) -> String? {
        guard pod.mobility.isReady, let (name, budget) = budgets.first(where: { $0.value.selects(pod) }) else {
            return nil
        }
        let moving: Set<String> = Set(reservations.places.values.map(\.move.uid))
        let healthy: Int = pods.values.count { other in
            guard other.description.mobility.isReady, !other.description.isTerminating,
                budget.selects(other.description),
                case .placed(let node) = other.state
            else { return false }
            return table.nodes[node]?.description.isHealthy == true && !moving.contains(other.description.uid)
        }
        return healthy > budget.desiredHealthy ? nil : name.name
    }

    /// Whether the replacement of a running pod would fit on a node. It gets devices of its own, which is not checked.
    private mutating func fitsAgain(_ pod: PodEntry, on node: Int) -> Bool {
        var key: PodClassKey = pod.podClass.key
        key.devices = key.devices?.extended.map { DeviceDemand([], $0) }
        key.demand.deviceObstacle = nil
        let podClass = PodClass(key, pod.podClass.profile, EvaluationCounter())
        return fits(PodEntry(pod.description, podClass, number: 0), on: node, without: pod)
    }

    /// Whether a pod fits on a node now, or when another pod is gone.
    private mutating func fits(_ pod: PodEntry, on node: Int, without other: PodEntry?) -> Bool {
        var home: Int?
        if let other, case .placed(let index) = other.state {
            home = index
            detach(other)
        }
        let cache: ClassCache = evaluate(pod.podClass)
        let fits: Bool = cache.devices?.failure == nil && failingTrial(NodeTrial(node), for: pod, cache) == nil
        if let other, let home { add(other, to: home) }
        return fits
    }

    private mutating func keep(_ place: Reservations.Place, like pod: PodEntry?) {
        reservations.places[place.owner] = place
        place.placeholder = pod.map { placeholder(like: $0, on: place.move.to) }
        guard let name = place.move.makesRoomFor, reservations.rooms[name] == nil, let waiting = pods[name],
            waiting.isWaiting
        else { return }
        let room: PodEntry = placeholder(like: waiting, on: place.move.from)
        reservations.rooms[name] = room
    }

    private mutating func placeholder(like pod: PodEntry, on node: String) -> PodEntry {
        var description: PodDescription = pod.description.successor
        description.priority = .max
        let placeholder = PodEntry(description, pod.podClass, number: 0)
        nominate(placeholder, to: node)
        return placeholder
    }
}

// MARK: - Placing

extension SchedulerEngine {
    /// Gives a pod from the queue the place that is kept for it. Returns nil if it is to be scheduled as any other.
    mutating func placeAsReserved(_ pod: PodEntry, now: Duration) -> SchedulingStep? {
        if let placeholder = reservations.rooms[pod.description.name], let node = placeholder.nominatedNode {
            nominate(placeholder, to: nil)
            if let step = bind(pod, to: node) {
                reservations.rooms[pod.description.name] = nil
                return step
            }
            nominate(placeholder, to: node)
            return nil
        }
        guard let owner = pod.description.owner, let place = reservations.places[owner],
            place.replacement.map({ $0 === pod }) ?? place.mayBeReplaced(by: pod)
        else { return nil }
        place.replacement = pod
        if let placeholder = place.placeholder.take() { nominate(placeholder, to: nil) }
        if let step = bind(pod, to: place.move.to) { return step }
        // The evicted pod may exclude the node until it has ended, by anti-affinity or with a volume.
        guard let evicted = evictedPod(of: place.move), let node = table.indexByName[place.move.to],
            fits(pod, on: node, without: evicted)
        else { return nil }
        place.placeholder = placeholder(like: pod, on: place.move.to)
        pod.queuedAt = now
        pod.hasFailed = true
        attach(pod, now: now, because: .attemptFailure)
        return .reject(
            Rejection(
                pod: pod.description.name, uid: pod.description.uid,
                message: "waiting for pod \(place.move.pod.name) to terminate, to take its place on \(place.move.to)",
                schedulerName: pod.description.schedulerName))
    }

    private mutating func bind(_ pod: PodEntry, to name: String) -> SchedulingStep? {
        guard let node = table.indexByName[name], table.nodes[node]?.description.acceptsMoves == true,
            fits(pod, on: node, without: nil)
        else { return nil }
        assume(pod, on: node)
        return .bind(placement(of: pod))
    }
}

// MARK: - Progress

extension SchedulerEngine {
    /// The state of each move that has a reservation, by the UID of its pod.
    public mutating func moveStates(now: Duration) -> [String: MoveState] {
        var states: [String: MoveState] = [:]
        for place in reservations.places.values {
            if place.replacement == nil { adoptReplacement(for: place, now: now) }
            states[place.move.uid] = state(of: place)
        }
        return states
    }

    /// Finds a replacement that this engine has not placed: its template names a node, or another leader has bound it.
    private mutating func adoptReplacement(for place: Reservations.Place, now: Duration) {
        guard evictedPod(of: place.move)?.description.isTerminating != false else { return }
        place.replacement = table.podsByOwner[place.owner]?.first { pod in
            guard place.mayBeReplaced(by: pod) else { return false }
            guard let inherited = place.inherited else { return true }
            return now >= inherited.adoptsAt && pod.description.createdAtSeconds >= inherited.startSeconds
                && pod.nodeName == place.move.to
        }
        if place.replacement != nil, let placeholder = place.placeholder.take() { nominate(placeholder, to: nil) }
    }

    private func state(of place: Reservations.Place) -> MoveState {
        guard let entry = place.replacement else { return .awaitsReplacement }
        let pod: PodDescription = entry.description
        guard pods[pod.name] === entry, !pod.isTerminating else { return .abandoned }
        guard let node = pod.nodeName else { return .awaitsReplacement }
        let holdsRoom: Bool = place.move.makesRoomFor != nil && evictedPod(of: place.move) != nil
        if holdsRoom || place.awaitsReadiness && !pod.mobility.isReady { return .starting(replacement: pod.name.name) }
        let isSourceFree: Bool = table.indexByName[place.move.from].map { !isInUse($0) } ?? false
        return .complete(replacement: pod.name.name, node: node, isSourceFree: isSourceFree)
    }
}
