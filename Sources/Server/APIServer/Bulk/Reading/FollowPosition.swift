import DequeModule
import GRPC
import StoreCore

/// Merges the changes of a call's watches by revision, so that one revision tells how far its client has come. Has no tasks.
struct FollowPosition<Change> {
    private struct Watch {
        /// It has returned all changes up to this revision; nil while it returns the existing objects.
        var through: Revision?
        var changes: Deque<(revision: Revision, change: Change)> = []
    }

    /// The `resourceVersion` of each watch; empty to begin with the existing objects.
    let starts: [String]
    private var watches: [Watch]
    /// The revision of the newest list. The position begins there.
    private var listedAt: Revision = .none
    /// The changes that no watch can precede, in order.
    private var merged: Deque<(revision: Revision, change: Change)> = []

    /// Reads the `resource_version` of a client: empty to begin, or a revision. One from version 0.5 can have a part for
    /// each watch, separated by commas.
    ///
    /// - Throws: INVALID_ARGUMENT if the number of parts is another one.
    init(_ text: String, count: Int) throws(GRPCStatus) {
        let parts = text.split(separator: ",", omittingEmptySubsequences: false).map(String.init)
        guard parts.count == count || parts.count == 1 else {
            throw GRPCStatus(
                .invalidArgument, "resource_version has \(parts.count) parts for \(count) names and selections")
        }
        starts = parts.count == count ? parts : Array(repeating: parts[0], count: count)
        watches = starts.map { Watch(through: Int64($0).map(Revision.init)) }
    }

    /// The client has all changes up to this revision, once it has those that were taken. Nil until it has all objects
    /// at one revision.
    var revision: Revision? {
        let reached: Revision? = merged.first.map { Revision($0.revision.number - 1) } ?? complete
        return reached.flatMap { $0 >= listedAt ? $0 : nil }
    }

    /// All watches have returned their changes up to this revision.
    private var complete: Revision? {
        watches.contains { $0.through == nil } ? nil : watches.lazy.compactMap(\.through).min()
    }

    /// The revision that all watches have to reach before the client gets everything; nil if they have.
    var awaited: Revision? {
        let newest: Revision = watches.reduce(listedAt) { max($0, $1.changes.last?.revision ?? Revision.none) }
        return complete.flatMap { $0 < newest ? newest : nil }
    }

    /// Whether to read a watch. The changes of one that is ahead stay in the watch, which limits them.
    func needsChanges(of watch: Int) -> Bool { watches[watch].changes.isEmpty }

    /// All changes of a revision have to be added before the next ``merge()``.
    mutating func add(_ change: Change, at revision: Revision, of watch: Int) {
        watches[watch].changes.append((revision, change))
        watches[watch].through = revision
    }

    /// Records a bookmark. The first one of a watch without a start follows its existing objects.
    mutating func advance(_ watch: Int, to revision: Revision) {
        if watches[watch].through == nil { listedAt = max(listedAt, revision) }
        watches[watch].through = revision
    }

    /// Passes the changes that no watch can precede to ``nextChange``. Returns whether there are any.
    mutating func merge() -> Bool {
        guard let complete else { return false }
        for index in watches.indices {
            while let next = watches[index].changes.first, next.revision <= complete {
                merged.append(watches[index].changes.removeFirst())
            }
        }
        merged.sort { $0.revision < $1.revision }
        return !merged.isEmpty
    }

    var nextChange: Change? { merged.first?.change }

    mutating func removeNextChange() { merged.removeFirst() }
}
