import StoreCore

/// When each kind has last changed, so that a watch that has missed nothing does not search the log.
struct LastChanges {
    /// Any kind may have changed up to this revision.
    private let start: Revision
    /// By ``WatchHub/Subject/id``.
    private var revisions: [ObjectIdentifier: Revision] = [:]

    init(since start: Revision) { self.start = start }

    mutating func record(_ subject: ObjectIdentifier, at revision: Revision) { revisions[subject] = revision }

    /// A revision that is not older than the kind's last change.
    subscript(subject: ObjectIdentifier) -> Revision { revisions[subject] ?? start }
}
