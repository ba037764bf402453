/// The nodes that have improved, until no pod of the backlog is left that may use them.
///
/// They are offered to a few pods at a time, so a pod that ends wakes one that waits, however many there are. The number
/// doubles while there is room for all of them, so a large change takes few rounds.
struct RoomOffers {
    /// Increases when nodes improve. An attempt has seen all improvements up to its value.
    fileprivate(set) var clock: UInt64 = 0
    /// By node: when it has last improved.
    fileprivate var nodes: [Int: UInt64] = [:]
    fileprivate var event: QueueArrival.Event = .assignedPodDelete
    /// The pods of this round that may not have been tried yet.
    fileprivate var woken: [PodEntry] = []
    /// The size of the next round, at least.
    fileprivate var count: Int = 0
    /// By namespace: when one of its pods was last woken, as a value of `wokenEver`.
    fileprivate var turns: [String: UInt64] = [:]
    fileprivate var wokenEver: UInt64 = 0
}

extension SchedulerEngine {
    /// An offered node, without the pods that a lane's pods could preempt.
    private struct Offer {
        var trial: NodeTrial
        var room: Backlog.Size
        var improvedAt: UInt64
    }

    /// The next pod of a lane that may fit.
    private struct Candidate {
        var entry: PodEntry
        var offers: [Offer]
        var room: Backlog.Size
    }

    /// Wakes pods for the nodes that have just improved, and further ones when the earlier ones have been tried.
    mutating func offerRoom(on improved: [Int], because event: QueueArrival.Event, now: Duration) {
        if !improved.isEmpty, queue.unschedulableCount > 0 {
            offers.clock += 1
            offers.event = event
            for node in improved { offers.nodes[node] = offers.clock }
        }
        while offers.woken.last?.awaitsAttempt == false { offers.woken.removeLast() }
        guard !offers.nodes.isEmpty, offers.woken.isEmpty || !improved.isEmpty else { return }
        // A strategy that orders pods chooses among as many as it can see at a time.
        var count: Int = max(improved.count, strategyOrders ? Self.orderedPodsMax : 1)
        if offers.woken.isEmpty {
            count = max(count, offers.count)
            offers.count = count * 2
        }
        guard wake(count, now: now) < count else { return }
        offers.nodes = [:]
        offers.count = 0
    }

    /// Records a rejection, so that the pod is not woken for the same improvements again. Nor are the others of its
    /// class, unless the reason may be its own.
    mutating func declineOffers(_ entry: PodEntry) {
        entry.declinedAt = offers.clock
        if !hasOwnReasons(entry) { entry.podClass.declinedAt = offers.clock }
        // Others have used up the room. A rejection for another reason says nothing about the next pods.
        if entry.backlogLane != nil, offers.count > 0, !mayFit(entry, onAnyOf: offers.nodes.keys) { offers.count = 0 }
    }

    /// Whether a pod's result may differ from that of the others of its class.
    func hasOwnReasons(_ entry: PodEntry) -> Bool {
        entry.description.group != nil || entry.description.needsExtenders || entry.description.needsDevices
            || hasRoomKept(entry)
    }

    /// Whether a node has room for a pod, if need be without its less important pods.
    func mayFit(_ entry: PodEntry, onAnyOf nodes: some Sequence<Int>) -> Bool {
        let mayPreempt: Bool = entry.nominatedNode == nil && outranksPods(entry.podClass)
        return nodes.contains { fittingTrial(of: entry.podClass, on: $0, mayPreempt: mayPreempt) != nil }
    }

    func fittingTrial(of podClass: PodClass, on node: Int, mayPreempt: Bool) -> NodeTrial? {
        guard let description = table.nodes[node]?.description,
            podClass.key.demand.status(of: description, names: podClass.nodeNames, table) == .feasible
        else { return nil }
        var trial = NodeTrial(node)
        if mayPreempt {
            for pod in table.nodes[node]?.pods ?? [] where pod.description.priority < podClass.key.priority {
                trial.remove(pod)
            }
        }
        return table.status(trial, for: podClass) == .feasible ? trial : nil
    }

    /// Wakes up to `countMax` pods: the most important ones, with namespaces taking turns. Returns how many.
    private mutating func wake(_ countMax: Int, now: Duration) -> Int {
        var candidates: [Candidate] = queue.backlog.lanes.values.compactMap { firstCandidate(of: $0) }
        var count = 0
        while count < countMax,
            let index = candidates.indices.min(by: { precedes(candidates[$0].entry, candidates[$1].entry) })
        {
            let (entry, offered, room) = (candidates[index].entry, candidates[index].offers, candidates[index].room)
            queue.retry(entry, now: now, because: offers.event)
            count += 1
            offers.woken.append(entry)
            offers.wokenEver += 1
            offers.turns[entry.description.name.namespace] = offers.wokenEver
            let next: PodEntry? = entry.backlogLane?.first(from: entry.backlogIndex + 1, in: room) {
                mayUse(offered, $0, $1)
            }
            if let next { candidates[index].entry = next } else { candidates.remove(at: index) }
        }
        if offers.turns.count > 2 * queue.backlog.lanes.count {
            let waiting: Set<String> = Set(queue.backlog.lanes.keys.map(\.namespace))
            offers.turns = offers.turns.filter { waiting.contains($0.key) }
        }
        return count
    }

    private func precedes(_ one: PodEntry, _ other: PodEntry) -> Bool {
        func rank(_ entry: PodEntry) -> (Int64, UInt64, Duration, UInt64) {
            let turn: UInt64 = queue.takesTurns ? offers.turns[entry.description.name.namespace] ?? 0 : 0
            return (-Int64(entry.description.priority), turn, entry.waitingSince ?? .zero, entry.number)
        }
        return rank(one) < rank(other)
    }

    private func firstCandidate(of lane: Backlog.Lane) -> Candidate? {
        guard lane.smallest.key.demand.volumes?.mayFit(table.freeVolumes) ?? true else { return nil }
        let mayPreempt: Bool = outranksPods(lane.smallest)
        var largest = Backlog.Size()
        var offered: [Offer] = []
        for (node, improvedAt) in offers.nodes {
            guard let trial = fittingTrial(of: lane.smallest, on: node, mayPreempt: mayPreempt) else { continue }
            let freed: ResourceAmounts = trial.freed(in: table)
            // A pod that requests nothing of a resource fits on a node that is overcommitted.
            func free(_ row: Int, _ freed: SaturatingInt) -> SaturatingInt { max(0, table.free(row, node) + freed) }
            let room = Backlog.Size(
                milliCPU: free(NodeTable.cpuRow, freed.milliCPU),
                memoryBytes: free(NodeTable.memoryRow, freed.memoryBytes),
                storageBytes: free(NodeTable.ephemeralStorageRow, freed.ephemeralStorageBytes))
            largest.grow(to: room)
            offered.append(Offer(trial: trial, room: room, improvedAt: improvedAt))
        }
        guard !offered.isEmpty else { return nil }
        return lane.first(from: 0, in: largest) { mayUse(offered, $0, $1) }
            .map { Candidate(entry: $0, offers: offered, room: largest) }
    }

    /// The pods that other pods block are woken by their classes.
    private func mayUse(_ offered: [Offer], _ entry: PodEntry, _ size: Backlog.Size) -> Bool {
        let podClass: PodClass = entry.podClass
        guard !podClass.isBlockedByPods else { return false }
        let declinedAt: UInt64 = hasOwnReasons(entry) ? entry.declinedAt : max(entry.declinedAt, podClass.declinedAt)
        return offered.contains { offer in
            guard offer.improvedAt > declinedAt, size.fits(in: offer.room) else { return false }
            let trial: NodeTrial = entry.nominatedNode == nil ? offer.trial : NodeTrial(offer.trial.node)
            return table.status(trial, for: podClass) == .feasible
        }
    }
}
