/// The scheduled snapshots that a member has taken. Decides when the next is due and which have expired. Pure.
///
/// Only files in the catalog are ever deleted. Their order does not depend on the clock.
struct SnapshotCatalog: Codable, Sendable, Equatable {
    struct Entry: Codable, Sendable, Equatable {
        var path: String
        /// In seconds since 1970.
        var takenAt: Int64
        var bytes: Int = 0
        /// ``SnapshotSummary/userObjects``.
        var objects: Int
        var encryptionKeys: [String] = []
        /// Whether the hook has succeeded for it.
        var isCopied: Bool = false
    }

    /// The oldest comes first.
    var entries: [Entry] = []

    private static let heldMax: Int = 3
    /// Smaller losses are ordinary.
    private static let lostObjectsMin: Int = 10

    /// The time from a start to the next snapshot. One from the future means that the clock has been set back.
    func delay(interval: Duration, now: Int64) -> Duration {
        guard let last = entries.last?.takenAt, last >= 0, last <= now else { return .zero }
        return max(.zero, interval - .seconds(now - last))
    }

    /// The snapshots beyond the retention that are kept, because each is the last one before a loss, and the cluster
    /// now has less than half of its objects.
    func held(retention: Int) -> [Entry] {
        guard let current = entries.last?.objects else { return [] }
        var largestLater = entries.suffix(retention).map(\.objects).max() ?? 0
        var held: [Entry] = []
        for entry in entries.dropLast(retention).reversed() {
            let isBeforeLoss = entry.objects > largestLater
            guard isBeforeLoss, entry.objects / 2 > current, entry.objects - Self.lostObjectsMin >= current else {
                continue
            }
            held.append(entry)
            largestLater = entry.objects
        }
        // The newest may be from the middle of a deletion, and the oldest has the most objects.
        return held.count > Self.heldMax ? Array(held.prefix(Self.heldMax - 1) + held.suffix(1)) : held
    }

    func expired(retention: Int) -> [Entry] {
        let held = held(retention: retention)
        return entries.dropLast(retention).filter { !held.contains($0) }
    }
}
