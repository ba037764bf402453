import Etcd

/// The last changes that a copy has received from etcd.
///
/// A restored etcd shares its history with the old one up to the backup, and nothing after it. So an etcd that has the
/// last put, at its revision, also has the earlier changes. A deletion proves less, since two histories can easily have
/// the same one.
struct HistorySample: Sendable {
    /// What a read of one key at one revision must return.
    struct Fact: Equatable, Sendable {
        enum State: Equatable, Sendable {
            case absent, present
            case entry(EtcdEntry)
        }

        var key: [UInt8]
        var revision: Int64
        var state: State

        func holds(for found: EtcdEntry?) -> Bool {
            switch state {
            case .absent: found == nil
            case .present: found != nil
            case .entry(let entry): found == entry
            }
        }
    }

    private static let factsMax = 16

    /// The oldest one comes first.
    private(set) var facts: [Fact] = []
    /// The copy's revision.
    private(set) var revision: Int64 = 0
    /// The revision of the last put. Nil if the change of a later revision is unknown: a restored etcd could have changed
    /// any object there, so the facts prove nothing.
    private(set) var anchor: Int64?
    /// The newest put, whatever has followed it.
    private(set) var lastPut: Fact?

    /// For a copy that was read from etcd.
    ///
    /// - Parameter newest: The entry that was changed last; nil if there is none.
    init(newest: EtcdEntry?, at revision: Int64) {
        if let newest { add(newest, isDeletion: false) }
        skip(to: revision)
    }

    /// Records the first change of each new revision.
    mutating func add(_ entry: EtcdEntry, isDeletion: Bool) {
        guard entry.modRevision > revision else { return }
        skip(to: entry.modRevision - 1)
        revision = entry.modRevision
        if isDeletion {
            facts.append(Fact(key: entry.key, revision: revision - 1, state: .present))
        } else {
            anchor = revision
        }
        facts.append(Fact(key: entry.key, revision: revision, state: isDeletion ? .absent : .entry(entry)))
        if !isDeletion { lastPut = facts.last }
        facts.removeFirst(max(0, facts.count - Self.factsMax))
    }

    /// Records revisions whose changes are unknown.
    mutating func skip(to newest: Int64) {
        guard newest > revision else { return }
        revision = newest
        anchor = nil
    }
}
