/// How far a move that begins with the eviction has come.
public enum MoveState: Equatable, Sendable {
    /// The eviction has not been seen yet.
    case requested
    /// No replacement is bound yet.
    case awaitsReplacement
    /// The replacement has not passed its probation yet, or a waiting pod needs the room that the evicted one still has.
    case starting(replacement: String)
    /// A container of the replacement has restarted.
    case restarted
    case complete(replacement: String, node: String, isSourceFree: Bool)
    /// The replacement was deleted, or is not needed or possible any more.
    case abandoned
}

extension SchedulerEngine {
    /// The state of each such move that has a reservation, by the UID of its pod.
    public mutating func moveStates(_ conditions: MoveConditions, now: Duration) -> [String: MoveState] {
        var states: [String: MoveState] = [:]
        for place in reservations.places.values {
            let owner: OwnerDescription? = conditions.owners[place.owner]
            if owner != nil { place.hadOwner = true }
            if place.replacement == nil { adoptReplacement(for: place, now: now) }
            if place.move.surges { continue }
            place.readySince = place.replacement.map { isServing($0) } == true ? place.readySince ?? now : nil
            states[place.move.uid] =
                activePod(of: place.move) == nil ? state(afterEviction: place, conditions, now: now) : .requested
        }
        return states
    }

    /// Call when an extra pod arrives. Beside its placeholder, it would take the room of another move.
    mutating func adoptSurgedReplacements(now: Duration) {
        for place in reservations.places.values where place.move.surges && place.replacement == nil {
            adoptReplacement(for: place, now: now)
        }
    }

    /// Finds a replacement that this engine has not placed: it names its node, or another scheduler has bound it.
    private mutating func adoptReplacement(for place: Reservations.Place, now: Duration) {
        guard place.move.surges || activePod(of: place.move) == nil else { return }
        let onTarget: [PodEntry]? = table.indexByName[place.move.to].flatMap { table.nodes[$0]?.pods }
        place.replacement = (place.move.surges ? onTarget : table.podsByOwner[place.owner])?.first { pod in
            guard place.mayBeReplaced(by: pod) else { return false }
            guard let inherited = place.inherited else { return true }
            return now >= inherited.adoptsAt && pod.description.createdAtSeconds >= inherited.startSeconds
                && pod.nodeName == place.move.to
        }
        if place.replacement != nil, let placeholder = place.placeholder.take() { nominate(placeholder, to: nil) }
    }

    private func state(afterEviction place: Reservations.Place, _ conditions: MoveConditions, now: Duration)
        -> MoveState
    {
        let owner: OwnerDescription? = conditions.owners[place.owner]
        guard let entry = place.replacement else {
            // Until the controller has scaled down, the move tells it which pod to delete.
            if let owner, owner.observedReplicas > owner.replicas { return .awaitsReplacement }
            let isNeedless: Bool = owner.map { servingPods(of: place.owner) >= $0.replicas } ?? place.hadOwner
            return isNeedless && now >= place.inherited?.adoptsAt ?? now ? .abandoned : .awaitsReplacement
        }
        let pod: PodDescription = entry.description
        guard isActive(entry) else { return .abandoned }
        guard let node = pod.nodeName else { return .awaitsReplacement }
        if pod.isLongRunning, place.awaitsReadiness, pod.mobility.hasRestarted { return .restarted }
        let wait: Duration = max(
            .seconds(owner?.minReadySeconds ?? 0),
            pod.isLongRunning ? conditions.probations[place.move.uid] ?? .zero : .zero)
        let isProven: Bool = !place.awaitsReadiness || place.readySince.map { now - $0 >= wait } == true
        let holdsRoom: Bool = place.move.makesRoomFor != nil && evictedPod(of: place.move) != nil
        guard isProven, !holdsRoom else { return .starting(replacement: pod.name.name) }
        let isSourceFree: Bool = table.indexByName[place.move.from].map { !isInUse($0) } ?? false
        return .complete(replacement: pod.name.name, node: node, isSourceFree: isSourceFree)
    }

    /// Whether a long-running pod is ready and has not restarted; nil if it is gone or terminating, or its node has failed.
    public func health(of name: PodName) -> (uid: String, isGood: Bool)? {
        guard let pod = pods[name]?.description, pod.isLongRunning, !pod.isBeingDeleted,
            pod.nodeName.flatMap({ node(named: $0) })?.isHealthy == true
        else { return nil }
        return (pod.uid, pod.mobility.isReady && !pod.mobility.hasRestarted)
    }

    private func isActive(_ pod: PodEntry) -> Bool {
        pods[pod.description.name] === pod && !pod.description.isBeingDeleted
    }
}
