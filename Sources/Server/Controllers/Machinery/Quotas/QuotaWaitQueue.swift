import APIClient
import Wire

/// The owners that wait for room in the quotas of one namespace. Those that replace pods are called first, then
/// newcomers other than Jobs; otherwise the oldest that fit. Has no lock or clock.
struct QuotaWaitQueue<Owner: Hashable & Sendable>: Sendable {
    struct Waiter: Sendable {
        var need: QuotaShortage
        let workload: WorkloadKey
        /// The workload's creation or its last turn, and the arrival that orders the owners of one second.
        let rank: (created: Timestamp, arrival: Duration)
        let since: Duration
    }

    /// How long it waits for an informer that seems to be behind.
    private static var lagMax: Duration { .seconds(1) }

    var reservations: QuotaReservations = QuotaReservations()
    /// The reservations reflect the pods up to this revision. It is unknown whose room a newer quota shows.
    var podsRevision: ResourceVersion = ResourceVersion(0)
    private(set) var podsLagSince: Duration?
    private(set) var waiters: [Owner: Waiter] = [:]
    /// Their room is kept until they leave or are refused. Each has the revision of the quota that it seemed to fit.
    private var called: [Owner: ResourceVersion] = [:]
    /// The quota of this revision is outdated, since it has refused an owner that seemed to fit.
    private var outdated: (revision: ResourceVersion, until: Duration)?

    /// An owner keeps its place unless it has created something.
    mutating func refuse(_ owner: Owner, _ waiter: Waiter, hadTurn: Bool, now: Duration) {
        if hadTurn { waiters[owner] = nil }
        waiters[owner, default: waiter].need = waiter.need
        if let revision = called.removeValue(forKey: owner) { outdated = (revision, now + Self.lagMax) }
    }

    /// Returns whether it has waited.
    mutating func leave(_ owner: Owner) -> Bool {
        called[owner] = nil
        return waiters.removeValue(forKey: owner) != nil
    }

    /// Returns the owners to wake, in order, and the delay after which to call this again if nothing changes.
    mutating func call(_ room: QuotaRoom, now: Duration) -> (owners: [Owner], delay: Duration?) {
        podsLagSince = podsRevision < room.revision ? podsLagSince ?? now : nil
        if let since = podsLagSince, now < since + Self.lagMax { return ([], since + Self.lagMax - now) }
        podsRevision = max(podsRevision, room.revision)
        podsLagSince = nil
        if let outdated, outdated.revision == room.revision, now < outdated.until { return ([], outdated.until - now) }
        var free: QuotaRoom = room
        func order(_ w: Waiter) -> (Int, Timestamp, Duration) { (priority(w, now), w.rank.created, w.rank.arrival) }
        let fitting = waiters.filter { room.fits($0.value.need) }.sorted { order($0.value) < order($1.value) }
        // The last wait until the others have taken all that they need.
        let orderMax: Int = fitting.contains { priority($0.value, now) < 2 && fits($0.value, room, now) } ? 1 : 2
        let owners: [Owner] = fitting.prefix { order($0.value).0 <= orderMax }.compactMap { owner, waiter in
            fits(waiter, free, now) && free.take(waiter.need) ? owner : nil
        }
        let new: [Owner] = owners.filter { called[$0] == nil }
        for owner in new { called[owner] = room.revision }
        return (new, reservations.isEmpty ? nil : QuotaReservations.reviewPeriod)
    }

    /// Returns the room that an owner may use when something else has woken it. What the informers do not show yet may
    /// be another workload's.
    func limit(for waiter: Waiter, in room: QuotaRoom, now: Duration) -> QuotaRoom {
        let ahead: [Waiter] = priority(waiter, now) == 2 ? waiters.values.filter { priority($0, now) < 2 } : []
        var own: QuotaRoom = reservations.part(of: room, for: waiter, now: now)
        if ahead.contains(where: { fits($0, room, now) }) { own.amounts = own.amounts.mapValues { _ in .zero } }
        return own
    }

    private func fits(_ waiter: Waiter, _ room: QuotaRoom, _ now: Duration) -> Bool {
        room.fits(waiter.need) && reservations.part(of: room, for: waiter, now: now).fits(waiter.need)
    }

    /// On Kubernetes, other kinds retry more often than a Job during their first minute, and less often afterwards.
    private func priority(_ waiter: Waiter, _ now: Duration) -> Int {
        reservations.has(waiter.workload) ? 0 : !waiter.workload.isJob && now - waiter.since < .seconds(60) ? 1 : 2
    }
}
