public import StoreCore

/// Encrypts values on their way into the log, and decrypts them when they are read. See `StoreOptions.encryption`.
///
/// The log, checkpoints, backups and messages between members have only encrypted values. Comparisons and the order by
/// value in transactions are of these too.
public protocol ValueEncryption: Sendable {
    /// Returns the bytes to store for the value of `key`.
    ///
    /// - Throws: ``StoreError/notEncrypted(reason:)``.
    func encrypted(_ value: [UInt8], of key: [UInt8]) throws(StoreError) -> [UInt8]

    /// Returns the value for stored bytes; nil if they are the value itself, or cannot be decrypted. Readers get them
    /// as they are then. A value that should have been encrypted may be replaced by a sign that they know.
    func decrypted(_ stored: RawSpan, of key: RawSpan) -> [UInt8]?

    /// Whether the value would be encrypted differently today, such as with a newer key.
    func isOutdated(_ stored: RawSpan, of key: RawSpan) -> Bool

    /// Whether the value is stored as it is, and would be encrypted today.
    func isMissing(in stored: RawSpan, of key: RawSpan) -> Bool

    var keyServiceState: KeyServiceState { get }
}

/// Whether a service that has keys for values can be used.
public enum KeyServiceState: Sendable, Equatable {
    /// All keys are in the process.
    case notNeeded
    case healthy
    case failing(reason: String)
}

extension Store {
    public var keyServiceState: KeyServiceState { encryption?.keyServiceState ?? .notNeeded }

    /// Whether a write of the same value would encrypt it differently. Always false without encryption.
    public func isOutdated(_ key: [UInt8]) throws(StoreError) -> Bool {
        guard let encryption, let entry = try storedForm(of: key, at: nil) else { return false }
        return entry.withStored { encryption.isOutdated($0, of: $1) }
    }

    /// Whether another member has written an entry without the encryption that this one has.
    public func lacksEncryption(_ entry: StoredEntry) -> Bool {
        guard let encryption, isClustered, !entry.isDelete else { return false }
        return entry.withStored { encryption.isMissing(in: $0, of: $1) }
    }
}

extension StoreOptions {
    /// Returns the bytes to store for a value.
    func encrypted(_ value: [UInt8], of key: [UInt8]) throws(StoreError) -> [UInt8] {
        try encryption?.encrypted(value, of: key) ?? value
    }

    /// Returns the value for stored bytes, or these if they cannot be decrypted.
    func decrypted(_ stored: [UInt8], of key: [UInt8]) -> [UInt8] {
        encryption?.decrypted(stored.raw, of: key.raw) ?? stored
    }
}

extension Transaction {
    func encrypted(by encryption: any ValueEncryption) throws(StoreError) -> Transaction {
        var transaction = self
        transaction.success = try success.map { (operation) throws(StoreError) in
            try operation.encrypted(by: encryption)
        }
        transaction.failure = try failure.map { (operation) throws(StoreError) in
            try operation.encrypted(by: encryption)
        }
        return transaction
    }
}

extension Transaction.Operation {
    fileprivate func encrypted(by encryption: any ValueEncryption) throws(StoreError) -> Transaction.Operation {
        guard case .put(let key, let value, let previous) = self else { return self }
        return .put(key: key, value: try encryption.encrypted(value, of: key), previous: previous)
    }
}

extension TransactionResult {
    func decrypted(by encryption: any ValueEncryption) -> TransactionResult {
        let results = results.map { result -> OperationResult in
            switch result {
            case .put(let previous): .put(previous: previous?.decrypted(by: encryption))
            case .deleted(let count, let previous):
                .deleted(count: count, previous: previous.map { $0.decrypted(by: encryption) })
            case .range(let found): .range(found.decrypted(by: encryption))
            }
        }
        return TransactionResult(revision: revision, succeeded: succeeded, results: results, revisions: revisions)
    }
}

extension RangeResult {
    func decrypted(by encryption: any ValueEncryption) -> RangeResult {
        RangeResult(entries: entries.map { $0.decrypted(by: encryption) }, count: count, revision: revision)
    }
}

extension WatchBatch {
    func decrypted(by encryption: any ValueEncryption) -> WatchBatch {
        let events = events.map { event in
            WatchEvent(
                entry: event.entry.decrypted(by: encryption), previous: event.previous?.decrypted(by: encryption))
        }
        return WatchBatch(events: events, through: through)
    }
}
