import DequeModule

/// Lets the writes for only a few owners of one controller call a webhook at a time. Has no lock.
///
/// Kubernetes' controllers have five workers. Some of Martlet's have hundreds, which a slow webhook could not serve.
struct OwnerTurns<Waiter> {
    private static var ownersMax: Int { 5 }

    /// The number of writes that have a turn, by their owner.
    private var counts: [String: Int] = [:]
    private var waiting: Deque<(owner: String, waiter: Waiter)> = []

    var isIdle: Bool { counts.isEmpty }

    /// Returns whether the write has a turn now. Otherwise it waits.
    mutating func begin(_ waiter: Waiter, for owner: String) -> Bool {
        guard take(for: owner) else {
            waiting.append((owner, waiter))
            return false
        }
        return true
    }

    /// Returns the writes that get a turn.
    mutating func end(for owner: String) -> [(owner: String, waiter: Waiter)] {
        counts[owner]? -= 1
        if counts[owner] == 0 { counts[owner] = nil }
        var ready: [(owner: String, waiter: Waiter)] = []
        while let next = waiting.first, take(for: next.owner) { ready.append(waiting.removeFirst()) }
        return ready
    }

    private mutating func take(for owner: String) -> Bool {
        guard counts[owner] != nil || counts.count < Self.ownersMax else { return false }
        counts[owner, default: 0] += 1
        return true
    }
}
