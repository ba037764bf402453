/// Changes that happen together or not at all, if what they assume still holds.
///
/// If all `compares` are true, the `success` operations are executed, else those of `failure`.
public struct Transaction: Sendable {
    public var compares: [Compare]
    public var success: [Operation]
    public var failure: [Operation]
    /// Executed after `success`. If one is refused, nothing of `success` is executed, but `failure`.
    public var merges: [Merge]
    /// Whether each change of `success`, and each merged value, gets a revision of its own, as if they were made one
    /// after the other. A put, or the delete of a single key, may then change a key again.
    ///
    /// There is no moment at which only some of them are in the store. A watch from a revision in between gets the rest.
    public var separatesRevisions = false

    public init(
        if compares: [Compare] = [], then success: [Operation], merging merges: [Merge] = [],
        else failure: [Operation] = []
    ) {
        (self.compares, self.success, self.failure, self.merges) = (compares, success, failure, merges)
    }
}

/// A change of a value that the leader works out from the newest value, so that concurrent changes don't conflict.
///
/// `StoreOptions.merge` has the function. A key that is not there stays absent. Leaders of earlier versions ignore
/// merges.
public struct Merge: Sendable, Equatable {
    public enum Result: Sendable, Equatable { case unchanged, put([UInt8]), refused }

    public var key: [UInt8]
    public var change: [UInt8]

    public init(_ key: [UInt8], _ change: [UInt8]) { (self.key, self.change) = (key, change) }
}

/// An assumption about every key in a range. A key that is not there has version and revisions 0,
/// and no value that any comparison could hold for.
public struct Compare: Sendable {
    public enum Subject: Sendable {
        case createRevision(Revision)
        case modRevision(Revision)
        case version(Int64)
        case value([UInt8])
    }
    /// How what is there is to relate to what is given.
    public enum Relation: Sendable { case equal, notEqual, greater, less }

    public var range: KeyRange
    public var relation: Relation
    public var subject: Subject
    /// See ``init(_:passing:at:)``.
    public package(set) var test: [UInt8]?

    public init(_ range: KeyRange, _ relation: Relation, _ subject: Subject) {
        (self.range, self.relation, self.subject) = (range, relation, subject)
    }

    public init(_ key: [UInt8], _ relation: Relation, _ subject: Subject) {
        self.init(.key(key), relation, subject)
    }

    /// Holds if the value of `key` passes `test`, as it has at `revision`. `StoreOptions.passes` has the function.
    ///
    /// The value is read only if it has changed. For leaders of earlier versions, any change makes the compare false.
    public init(_ key: [UInt8], passing test: [UInt8], at revision: Revision) {
        self.init(key, .equal, .modRevision(revision))
        self.test = test
    }

    /// Never true.
    package static let impossible = Compare([0], .less, .version(0))
}

extension Transaction {
    /// One step of a transaction. A later step sees what an earlier one did.
    public enum Operation: Sendable {
        /// Sets `key`; `previous` asks for what was there before.
        case put(key: [UInt8], value: [UInt8], previous: Bool = false)
        /// Deletes every key in the range; `previous` asks for what was there before.
        case delete(KeyRange, previous: Bool = false)
        case range(RangeQuery)
    }
}

/// What to read of a range of keys.
public struct RangeQuery: Sendable {
    public enum Order: Sendable { case key, version, createRevision, modRevision, value }

    public var range: KeyRange
    /// Nil for the newest.
    public var revision: Revision?
    /// How many entries at most; nil for all. The count is of all keys in the range, always.
    public var limit: Int?
    public var countOnly: Bool
    public var order: Order
    public var descending: Bool

    public init(
        _ range: KeyRange, at revision: Revision? = nil, limit: Int? = nil, countOnly: Bool = false,
        order: Order = .key, descending: Bool = false
    ) {
        (self.range, self.revision, self.limit) = (range, revision, limit)
        (self.countOnly, self.order, self.descending) = (countOnly, order, descending)
    }

    /// Entries to collect before sorting: a sort needs them all.
    package var collectedMax: Int {
        if countOnly { return 0 }
        let isInKeyOrder = order == .key && !descending
        return isInKeyOrder ? limit ?? Int.max : Int.max
    }
}

extension Transaction {
    /// Refuses what could never be executed, whatever the store holds.
    package func check() throws(StoreError) {
        let operations = success.count + failure.count + compares.count + merges.count
        guard operations <= StoreLimits.transactionOperationsMax else { throw .tooLarge }
        // A merge may put its key.
        try Self.check(success + merges.map { .put(key: $0.key, value: $0.change) }, mayRepeat: separatesRevisions)
        try Self.check(failure, mayRepeat: false)
    }

    /// - Parameter mayRepeat: Whether several operations may change the same key, if they name it.
    private static func check(_ operations: [Operation], mayRepeat: Bool) throws(StoreError) {
        var puts: Set<[UInt8]> = []
        var bytes = 0
        for case .put(let key, let value, _) in operations {
            try checkKey(key)
            guard puts.insert(key).inserted || mayRepeat else { throw .duplicateKey(key) }
            bytes += Change.stride(keyBytes: key.count, valueBytes: value.count)
        }
        guard bytes <= StoreLimits.transactionBytesMax else { throw .tooLarge }
        for case .delete(let range, _) in operations where !mayRepeat || range.onlyKey == nil {
            if let key = puts.first(where: { range.contains($0) }) { throw .duplicateKey(key) }
        }
    }

    package static func checkKey(_ key: [UInt8]) throws(StoreError) {
        guard !key.isEmpty, key.count <= StoreLimits.keyBytesMax else { throw .unusableKey }
    }
}
