import Etcd
import StoreCore

/// What remains of reading all entries of etcd at one revision.
struct EtcdListing: Sendable {
    var sample: HistorySample
    /// The connection of all its pages.
    var connection: Int
}

/// How a copy differs from etcd. Takes etcd's entries first, and then the copy's keys.
struct CopyComparison: Sendable {
    /// The copy's version of a key.
    struct Known {
        var createRevision: Revision
        var modRevision: Revision
        var hasSameValue: Bool
    }

    /// Whether etcd has an entry that contradicts the copy's history.
    private(set) var hasConflict: Bool = false
    private var unordered: [ReceivedChange] = []
    private var keysInEtcd: Set<[UInt8]> = []
    private let copyRevision: Revision

    init(copyRevision: Revision) { self.copyRevision = copyRevision }

    var isEqual: Bool { !hasConflict && unordered.isEmpty }

    /// What etcd has changed after the copy's revision, in order. Each key has its newest version only.
    var changes: [ReceivedChange] { unordered.sorted { $0.modRevision < $1.modRevision } }

    /// - Parameter key: The entry's key in the copy.
    mutating func add(_ entry: EtcdEntry, key: [UInt8], known: Known?, change: () -> ReceivedChange) {
        keysInEtcd.insert(key)
        guard entry.modRevision > copyRevision.number else {
            if known?.modRevision.number != entry.modRevision || known?.hasSameValue != true { hasConflict = true }
            return
        }
        // An object that was created again is deleted before.
        if let known, known.createRevision.number != entry.createRevision {
            if entry.createRevision <= copyRevision.next.number { hasConflict = true }
            unordered.append(ReceivedChange(deletionOf: key, at: Revision(max(entry.createRevision, 1) - 1)))
        }
        unordered.append(change())
    }

    /// - Parameter revision: At which etcd was read.
    mutating func add(keyOfCopy key: [UInt8], at revision: Int64) {
        if !keysInEtcd.contains(key) { unordered.append(ReceivedChange(deletionOf: key, at: Revision(revision))) }
    }
}
