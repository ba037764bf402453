import APIClient
import Wire

/// The owners that wait for room in the quotas of one namespace. The oldest that fit are called first.
///
/// Owners with equal needs form a group, so that a full quota costs the same however many wait.
struct QuotaLine<Owner: Hashable & Sendable>: Sendable {
    struct Rank: Comparable, Sendable {
        let created: Timestamp
        /// Orders the owners of one second.
        let arrival: Duration

        static func < (a: Rank, b: Rank) -> Bool { (a.created, a.arrival) < (b.created, b.arrival) }
    }

    private struct Group {
        /// The oldest is last.
        var waiters: [(owner: Owner, rank: Rank)] = []
        /// When the oldest is called although it does not fit, since admission may have changed what it needs.
        var probeAt: Duration
        /// The quota has refused an owner that seemed to fit. Others are called when it changes, or at this time.
        var heldUntil: Duration = .zero
        var hold: Duration = .zero
    }

    private static var holdFirst: Duration { .milliseconds(250) }

    private var groups: [QuotaShortage: Group] = [:]
    private var places: [Owner: (need: QuotaShortage, rank: Rank)] = [:]
    /// Their room is reserved until they leave or are refused.
    private var called: Set<Owner> = []

    var owners: some Collection<Owner> { places.keys }
    var groupCount: Int { groups.count }

    func rank(of owner: Owner) -> Rank? { places[owner]?.rank }

    mutating func refuse(_ owner: Owner, _ need: QuotaShortage, rank: Rank, now: Duration) {
        let wasCalled: Bool = called.remove(owner) != nil
        if places[owner]?.need != need {
            leave(owner)
            places[owner] = (need, rank)
            let index: Int = groups[need].map { Self.position(of: rank, in: $0) } ?? 0
            groups[need, default: Group(probeAt: now)].waiters.insert((owner, rank), at: index)
        }
        guard let index = groups.index(forKey: need) else { return }
        if wasCalled { groups.values[index].hold = min(groups.values[index].hold * 2, Retry.pauseMax) }
        groups.values[index].hold = max(groups.values[index].hold, Self.holdFirst)
        groups.values[index].heldUntil = now + groups.values[index].hold
        groups.values[index].probeAt = now + Retry.pauseMax
    }

    mutating func leave(_ owner: Owner) {
        guard let (need, rank) = places.removeValue(forKey: owner), let index = groups.index(forKey: need) else {
            return
        }
        called.remove(owner)
        let start: Int = Self.position(of: rank, in: groups.values[index])
        if let place = groups.values[index].waiters[start...].firstIndex(where: { $0.owner == owner }) {
            groups.values[index].waiters.remove(at: place)
        }
        if groups.values[index].waiters.isEmpty { groups.remove(at: index) }
    }

    /// The first place whose waiter is not younger.
    private static func position(of rank: Rank, in group: Group) -> Int {
        var range: Range<Int> = group.waiters.indices
        while !range.isEmpty {
            let middle: Int = range.lowerBound + range.count / 2
            range = group.waiters[middle].rank > rank ? middle + 1..<range.upperBound : range.lowerBound..<middle
        }
        return range.lowerBound
    }

    mutating func noteChangeOfQuota() {
        for index in groups.values.indices {
            groups.values[index].hold = .zero
            groups.values[index].heldUntil = .zero
        }
    }

    /// Returns the owners to wake, oldest first, and when to call this again if nothing changes.
    mutating func call(_ room: QuotaRoom, now: Duration) -> (owners: [Owner], next: Duration?) {
        var owners: [Owner] = []
        var next: Duration?
        var left: QuotaRoom = room
        for (owner, _, need) in candidates(room) where left.take(need) {
            if let heldUntil = groups[need]?.heldUntil, heldUntil > now {
                next = min(next ?? heldUntil, heldUntil)
            } else if called.insert(owner).inserted {
                owners.append(owner)
                groups[need]?.probeAt = now + Retry.pauseMax
            }
        }
        for group in groups.values {
            if group.probeAt > now {
                next = min(next ?? group.probeAt, group.probeAt)
            } else if let oldest = group.waiters.last?.owner, called.insert(oldest).inserted {
                owners.append(oldest)
            }
        }
        return (owners, next)
    }

    /// Of each group, those that would fit if it were the only one.
    private func candidates(_ room: QuotaRoom) -> [(owner: Owner, rank: Rank, need: QuotaShortage)] {
        var found: [(owner: Owner, rank: Rank, need: QuotaShortage)] = []
        for (need, group) in groups {
            var left: QuotaRoom = room
            for waiter in group.waiters.reversed() {
                guard left.take(need) else { break }
                found.append((waiter.owner, waiter.rank, need))
            }
        }
        return found.sorted { $0.rank < $1.rank }
    }
}
