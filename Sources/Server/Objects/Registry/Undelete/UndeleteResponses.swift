/// What the server knows about a ``SnapshotEntry``.
package struct EntryState: Codable, Sendable {
    /// Of the entry's value; nil if it has none, or if there is a problem.
    package var saved: ObjectOutline?
    /// Why the value cannot be read.
    package var problem: String?
    /// Of the object that has the key now. Its UID is empty if it cannot be read.
    package var live: ObjectOutline?

    package init(saved: ObjectOutline? = nil) { self.saved = saved }
}

/// The response to a request that undeletes all of its entries or none.
package enum UndeleteResult: Codable, Sendable, Equatable {
    /// Has the warnings about each entry.
    case created(warnings: [[String]])
    /// An object has the key of this entry.
    case exists(index: Int)
    /// The index is nil if no single entry is the cause. The code is an HTTP status.
    case rejected(index: Int?, code: Int, message: String)
}
