import APIClient
import Wire

/// The owners that wait for room in the quotas of one namespace. Those that replace pods are called first, and then the
/// oldest that fit. Has no lock or clock.
struct QuotaWaitQueue<Owner: Hashable & Sendable>: Sendable {
    struct Waiter: Sendable {
        var need: QuotaShortage
        let workload: WorkloadKey
        /// The workload's creation, and the arrival that orders the owners of one second.
        let rank: (created: Timestamp, arrival: Duration)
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

    mutating func refuse(_ owner: Owner, _ waiter: Waiter, now: Duration) {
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
        let byAge = waiters.filter { room.fits($0.value.need) }.sorted { $0.value.rank < $1.value.rank }
        let replacing = byAge.filter { reservations.has($0.value.workload) }
        var left: QuotaRoom = reservations.part(of: room, for: nil)
        let first = replacing.filter {
            left.take($1.need) || reservations.part(of: room, for: $1.workload).fits($1.need)
        }
        let owners: [Owner] = (first + byAge.filter { !reservations.has($1.workload) && left.take($1.need) }).map(\.key)
        let new: [Owner] = owners.filter { called[$0] == nil }
        for owner in new { called[owner] = room.revision }
        return (new, reservations.isEmpty ? nil : QuotaReservations.reviewPeriod)
    }
}
