/// A version of a key that another store has made and numbered.
public struct ReceivedChange: Sendable {
    public var key: [UInt8]
    /// Nil if the key was deleted.
    public var value: [UInt8]?
    /// ``Revision/none`` if the key was deleted.
    public var createRevision: Revision
    public var modRevision: Revision
    /// How many times the key was put since it was created; 0 if it was deleted.
    public var version: Int64

    /// A put.
    public init(
        key: [UInt8], value: [UInt8], createRevision: Revision, modRevision: Revision, version: Int64
    ) {
        (self.key, self.value) = (key, value)
        (self.createRevision, self.modRevision, self.version) = (createRevision, modRevision, version)
    }

    /// A deletion.
    public init(deletionOf key: [UInt8], at revision: Revision) {
        (self.key, value) = (key, nil)
        (createRevision, modRevision, version) = (.none, revision, 0)
    }

    var numbers: NewChange {
        NewChange(
            isDelete: value == nil, createRevision: createRevision, modRevision: modRevision, version: version)
    }

    /// Bytes that it takes in the log.
    package var logBytes: Int { Change.stride(keyBytes: key.count, valueBytes: value?.count ?? 0) }

    /// As it lies in the log.
    package var logForm: [UInt8] {
        var bytes: [UInt8] = []
        let value = value ?? []
        bytes.append(numbers, key: key.raw, value: value.raw)
        return bytes
    }
}

/// What another store has done since the revision that this one has.
package struct ReceivedChanges: Sendable {
    /// In the order of their revisions.
    package var changes: [ReceivedChange]
    /// The store must have this revision, or it would miss the changes in between.
    package var after: Revision
    /// There are no others up to this revision.
    package var through: Revision

    package init(_ changes: [ReceivedChange], after: Revision, through: Revision) {
        self.changes = changes
        self.after = after
        self.through = through
    }

    package var logBytes: Int { changes.reduce(0) { $0 + $1.logBytes } }
}

extension StoreState {
    /// Takes over what another store has decided, as one record. Changes that are known already are left out, and so are
    /// deletions of keys that are not there. The decision fails if the changes do not continue this store's revision.
    package mutating func receive(
        _ received: ReceivedChanges, into batch: inout LogBatch, changes: inout [AppliedChange]
    ) -> Decision {
        guard received.through > revision else { return Decision(revision: revision) }
        guard received.after <= revision,
            received.through.number - revision.number <= StoreLimits.receivedRevisionsMax
        else { return Decision(revision: revision, succeeded: false) }
        let known = revision
        var step = TransactionStep(revision: revision.next)
        open(&step, &batch)
        for change in received.changes where change.modRevision > known {
            let old = keys.newest(change.key.raw)
            guard change.value != nil || old != nil else { continue }
            precondition(change.modRevision <= received.through, "changes come with a revision that includes them")
            step.revision = change.modRevision
            add(change.numbers, change.key, change.value ?? [], previous: old?.place, &step, &batch, &changes)
        }
        step.lastRevision = received.through
        finish(step, &batch)
        return Decision(revision: revision, isLogged: true)
    }
}
