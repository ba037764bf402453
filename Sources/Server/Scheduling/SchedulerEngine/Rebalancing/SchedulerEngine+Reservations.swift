// MARK: - Reserving

extension SchedulerEngine {
    /// Like ``check(_:leaving:replacement:_:)``, but keeps the place on the target if the move is possible.
    public mutating func reserve(
        _ move: PodMove, leaving: Set<String>?, replacement: PodDescription? = nil, _ conditions: MoveConditions
    ) -> MoveVerdict {
        let verdict: MoveVerdict = check(move, leaving: leaving, replacement: replacement, conditions)
        guard case .possible(let owner, let surges) = verdict, let pod = activePod(of: move) else { return verdict }
        var move: PodMove = move
        move.surges = surges
        let place = Reservations.Place(
            move, owner: owner, awaitsReadiness: pod.description.mobility.isReady, lastPodNumber: podsEver)
        place.hadOwner = conditions.owners[owner] != nil
        keep(place, like: successor(of: pod, like: replacement))
        return verdict
    }

    /// Keeps the place of a move that another leader began with an eviction. Call before the first decision.
    ///
    /// - Parameters:
    ///   - replacement: Its name, if it is known.
    ///   - readyFor: How much of its probation it has passed.
    /// - Returns: false if the move has had no effect, or its replacement is gone.
    public mutating func resume(
        _ move: PodMove, owner: String, replacement: String?, startSeconds: Int64, readyFor: Duration = .zero,
        now: Duration
    ) -> Bool {
        let evicted: PodEntry? = evictedPod(of: move)
        guard activePod(of: move) == nil, reservations.places[owner] == nil else { return false }
        let place = Reservations.Place(move, owner: owner, awaitsReadiness: true, lastPodNumber: 0)
        let waiting: PodEntry? = pods.values.first { $0.description.owner == owner && $0.nominatedNode == move.to }
        if let waiting { nominate(waiting, to: nil) }
        if let replacement {
            guard let pod = pods[PodName(move.pod.namespace, replacement)] else { return false }
            place.replacement = pod
            if readyFor > .zero { place.readySince = now - readyFor }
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
        for (key, place) in reservations.places where !uids.contains(place.move.uid) {
            if let placeholder = place.placeholder { nominate(placeholder, to: nil) }
            reservations.places[key] = nil
        }
        for (name, placeholder) in reservations.rooms where !waiting.contains(name) || pods[name]?.isWaiting != true {
            if let pod = pods[name], pod.isWaiting, pod.nominatedNode == nil {
                nominate(pod, to: placeholder.nominatedNode)
                reservations.changedRooms.append(name)
            }
            nominate(placeholder, to: nil)
            reservations.rooms[name] = nil
        }
    }

    /// The pod that a move evicts, until it is gone.
    func evictedPod(of move: PodMove) -> PodEntry? {
        pods[move.pod].flatMap { $0.description.uid == move.uid ? $0 : nil }
    }

    /// The pod that a move evicts, until it is terminating.
    func activePod(of move: PodMove) -> PodEntry? {
        evictedPod(of: move).flatMap { $0.description.isBeingDeleted ? nil : $0 }
    }

    /// The replacement of a running pod. It gets devices of its own, which is not checked.
    ///
    /// - Parameter admitted: The result of a dry run; nil to assume the same spec.
    func successor(of pod: PodEntry, like admitted: PodDescription?) -> PodEntry {
        var key: PodClassKey = pod.podClass.key
        key.devices = key.devices?.extended.map { DeviceDemand([], $0) }
        key.demand.deviceObstacle = nil
        if let admitted {
            key.demand = admitted.demand
            key.demand.profile = pod.podClass.key.demand.profile
            key.demand.nodeName = admitted.nodeName
            key.requests = admitted.requests
            key.hostPorts = admitted.hostPorts
            key.interPodRules = admitted.interPodRules
        }
        return PodEntry(pod.description, PodClass(key, pod.podClass.profile, EvaluationCounter()), number: 0)
    }

    /// Whether a pod fits on a node now, or when another pod is gone.
    mutating func fits(_ pod: PodEntry, on node: Int, without other: PodEntry?) -> Bool {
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
        reservations.places[place.move.surges ? place.move.uid : place.owner] = place
        place.placeholder = pod.map { placeholder(like: $0, on: place.move.to) }
        guard let name = place.move.makesRoomFor, reservations.rooms[name] == nil, let waiting = pods[name],
            waiting.isWaiting
        else { return }
        let room: PodEntry = placeholder(like: waiting, on: place.move.from)
        reservations.rooms[name] = room
        reservations.changedRooms.append(name)
        if waiting.nominatedNode == place.move.from { nominate(waiting, to: nil) }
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
        guard let owner = pod.description.owner, let place = reservations.places[owner], !place.move.surges,
            place.replacement.map({ $0 === pod }) ?? place.mayBeReplaced(by: pod)
        else { return nil }
        place.replacement = pod
        if let placeholder = place.placeholder.take() { nominate(placeholder, to: nil) }
        let move: PodMove = place.move
        if let step = bind(pod, to: move.to) { return step }
        // The evicted pod may exclude the node until it has ended, by anti-affinity or with a volume.
        guard let evicted = evictedPod(of: move), let node = table.indexByName[move.to],
            fits(pod, on: node, without: evicted)
        else { return nil }
        place.placeholder = placeholder(like: pod, on: move.to)
        let message = "waiting for pod \(move.pod.name) to terminate, to take its place on \(move.to)"
        return postpone(pod, message, move, now: now)
    }

    /// The new nomination of a pod that fits nowhere and preempts nothing; nil if rebalancing does not change it.
    mutating func roomNomination(of pod: PodEntry) -> String? {
        if pod.nominatedNode == nil { return reservations.rooms[pod.description.name]?.nominatedNode }
        // Other pods lose the nomination to a former room when they find no victims.
        guard !pod.description.mayPreempt else { return nil }
        nominate(pod, to: nil)
        return ""
    }

    /// The nomination tells autoscalers that the pod needs no new node.
    private mutating func postpone(_ pod: PodEntry, _ message: String, _ move: PodMove, now: Duration) -> SchedulingStep
    {
        pod.queuedAt = now
        pod.hasFailed = true
        attach(pod, now: now, because: .attemptFailure)
        return .reject(
            Rejection(
                pod: pod.description.name, uid: pod.description.uid, message: message, nominatedNode: move.to,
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
