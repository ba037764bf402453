import ByteText

/// How far a move has come.
public enum MoveState: Equatable, Sendable {
    /// The eviction, or the replacement of a surge, has not been seen yet.
    case requested
    /// No replacement is bound yet.
    case awaitsReplacement
    /// The replacement is not available yet, or a waiting pod needs the room that the evicted one still has.
    case starting(replacement: String)
    /// The replacement of a surge is available. `obstacle` is nil if the old pod may be evicted.
    case replaced(replacement: String, obstacle: String?)
    /// The old pod of a surge is evicted, but the move is not complete.
    case retiring
    case complete(replacement: String, node: String, isSourceFree: Bool)
    /// The reason why a surge must not go on. Its old pod still runs.
    case cancelled(String)
    /// The replacement was deleted, or is not needed or possible any more.
    case abandoned
}

extension SchedulerEngine {
    /// The state of each move that has a reservation, by the UID of its pod.
    public mutating func moveStates(_ conditions: MoveConditions, now: Duration) -> [String: MoveState] {
        var states: [String: MoveState] = [:]
        for place in reservations.places.values {
            let owner: OwnerDescription? = conditions.owners[place.owner]
            if owner != nil { place.hadOwner = true }
            if place.replacement == nil { adoptReplacement(for: place, now: now) }
            place.readySince = place.replacement.map { isServing($0) } == true ? place.readySince ?? now : nil
            switch (activePod(of: place.move), place.move.surges) {
            case (let pod?, true): states[place.move.uid] = state(ofSurge: place, pod, conditions, now: now)
            case (_?, false): states[place.move.uid] = .requested
            case (nil, true): states[place.move.uid] = state(afterSurge: place, owner, now: now)
            case (nil, false): states[place.move.uid] = state(afterEviction: place, owner, now: now)
            }
        }
        return states
    }

    /// Finds a replacement that this engine has not placed: its template names a node, or another leader has bound it.
    private mutating func adoptReplacement(for place: Reservations.Place, now: Duration) {
        guard place.move.surges || activePod(of: place.move) == nil else { return }
        place.replacement = table.podsByOwner[place.owner]?.first { pod in
            guard place.mayBeReplaced(by: pod) else { return false }
            guard let inherited = place.inherited else { return true }
            return now >= inherited.adoptsAt && pod.description.createdAtSeconds >= inherited.startSeconds
                && pod.nodeName == place.move.to
        }
        if place.replacement != nil, let placeholder = place.placeholder.take() { nominate(placeholder, to: nil) }
    }

    private func state(
        ofSurge place: Reservations.Place, _ old: PodEntry, _ conditions: MoveConditions, now: Duration
    ) -> MoveState {
        let extra: Int = place.readySince == nil ? 0 : 1
        guard let owner = conditions.owners[place.owner], !owner.isSuperseded,
            servingPods(of: place.owner) == owner.replicas + extra
        else { return .cancelled("its workload has changed, or is not fully ready") }
        guard isAllowed(place.move, old.description, conditions) else {
            return .cancelled("the pod or one of the nodes has changed")
        }
        guard let entry = place.replacement else { return .requested }
        guard isActive(entry), !place.hasLostTarget else { return .abandoned }
        guard let node = entry.description.nodeName else { return .awaitsReplacement }
        guard place.move.isDrain ? node != place.move.from : node == place.move.to else { return .abandoned }
        let name: String = entry.description.name.name
        // The status shows that the controller keeps both pods.
        guard place.isAvailable(for: owner, now: now), owner.availableReplicas > owner.replicas else {
            return .starting(replacement: name)
        }
        place.isSurgeCounted = true
        return .replaced(replacement: name, obstacle: budgetObstacle(to: old.description))
    }

    /// If the surge ended before its controller has seen the eviction, the controller would delete the replacement.
    private func state(afterSurge place: Reservations.Place, _ owner: OwnerDescription?, now: Duration) -> MoveState {
        let evictedAt: Duration = place.evictedAt ?? now
        place.evictedAt = evictedAt
        // After an eviction by another client, the status may still be the one from before the surge.
        let isCurrent: Bool = place.isSurgeCounted || now - evictedAt >= .seconds(5)
        if let owner, !isCurrent || owner.observedReplicas > owner.replicas { return .retiring }
        guard place.replacement != nil else { return .abandoned }
        switch state(afterEviction: place, owner, now: now) {
        case .awaitsReplacement, .starting: return .retiring
        case let state: return state
        }
    }

    private func state(afterEviction place: Reservations.Place, _ owner: OwnerDescription?, now: Duration) -> MoveState
    {
        guard let entry = place.replacement else {
            // Until the controller has scaled down, the move tells it which pod to delete.
            if let owner, owner.observedReplicas > owner.replicas { return .awaitsReplacement }
            let isNeedless: Bool = owner.map { servingPods(of: place.owner) >= $0.replicas } ?? place.hadOwner
            return isNeedless && now >= place.inherited?.adoptsAt ?? now ? .abandoned : .awaitsReplacement
        }
        let pod: PodDescription = entry.description
        guard isActive(entry) else { return .abandoned }
        guard let node = pod.nodeName else { return .awaitsReplacement }
        let holdsRoom: Bool = place.move.makesRoomFor != nil && evictedPod(of: place.move) != nil
        if holdsRoom || place.awaitsReadiness && !place.isAvailable(for: owner, now: now) {
            return .starting(replacement: pod.name.name)
        }
        let isSourceFree: Bool = table.indexByName[place.move.from].map { !isInUse($0) } ?? false
        return .complete(replacement: pod.name.name, node: node, isSourceFree: isSourceFree)
    }

    private func isActive(_ pod: PodEntry) -> Bool {
        pods[pod.description.name] === pod && !pod.description.isTerminating
    }
}
