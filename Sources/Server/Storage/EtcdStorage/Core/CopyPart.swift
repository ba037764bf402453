import Etcd
import StoreCore

/// Whole revisions from a watch, which the copy stores at once.
struct CopyPart: Sendable {
    /// The size at which a watch response is divided.
    static let bytesMax: Int = 4 * 1024 * 1024

    /// Empty for a progress notification.
    var events: ArraySlice<EtcdChanges.Change>
    /// The events as the copy stores them.
    var changes: [ReceivedChange]
    /// There are no other events up to this revision.
    var through: Int64

    /// Whether the watch waits until the part is stored.
    var isLarge: Bool { changes.reduce(0) { $0 + $1.logBytes } > Self.bytesMax / 64 }

    init(progress revision: Int64) {
        events = []
        changes = []
        through = revision
    }

    /// Removes the next part from `rest`; nil if there is none.
    init?(
        from rest: inout ArraySlice<EtcdChanges.Change>, bytesMax: Int = Self.bytesMax,
        translate: (EtcdChanges.Change) -> ReceivedChange?
    ) {
        guard let first = rest.first else { return nil }
        self.init(progress: first.entry.modRevision)
        let all = rest
        var bytes = 0
        while let event = rest.first, bytes < bytesMax || event.entry.modRevision == through {
            rest.removeFirst()
            through = event.entry.modRevision
            guard let change = translate(event) else { continue }
            changes.append(change)
            bytes += change.logBytes
        }
        events = all.dropLast(rest.count)
    }

    /// Whether the events are in order, and all newer than `revision`.
    func follows(_ revision: Int64) -> Bool {
        var last = revision
        for event in events {
            guard event.entry.modRevision > revision, event.entry.modRevision >= last else { return false }
            last = event.entry.modRevision
        }
        return true
    }
}
