import Store
import StoreCore

/// One change of one object in the log's history. Refers to its versions without copying them.
struct PastChange: Sendable {
    let key: [UInt8]
    let revision: Revision
    /// Nil for a deletion.
    let object: StoredEntry?
    /// Nil for a new object, and if it is not needed.
    let previous: StoredEntry?
    /// Whether the watch selects both versions or neither, so that the new one stands in for the previous one.
    let isSelectedAlike: Bool

    init(_ event: WatchEvent) {
        key = event.entry.key
        revision = event.revision
        object = event.isDelete ? nil : event.entry
        previous = event.previous
        isSelectedAlike = false
    }

    /// Reads a change that is known to exist, without a search of the log.
    init(of key: [UInt8], at revision: Revision, isSelectedAlike: Bool, in store: Store) throws(StoreError) {
        self.key = key
        self.revision = revision
        self.isSelectedAlike = isSelectedAlike
        object = try store.get(key, at: revision)
        previous = isSelectedAlike ? nil : try store.get(key, at: Revision(revision.number - 1))
    }

    var byteCount: Int { (object?.valueBytes ?? 0) + (previous?.valueBytes ?? 0) }
}
