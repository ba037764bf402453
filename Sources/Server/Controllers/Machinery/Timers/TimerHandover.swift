public import APIClient

/// What lets the controllers of a new leader continue the timers of the last one.
public struct TimerHandover: Sendable {
    /// It has run on this member since the start of the process.
    let clock: ListeningClock
    let store: any TimerStore

    public init(clock: ListeningClock, store: any TimerStore) {
        self.clock = clock
        self.store = store
    }
}

/// Keeps the running timers where all members can read them.
public protocol TimerStore: Sendable {
    /// Returns all records, including every write of earlier leaders.
    func read() async throws -> [TimerRecord]

    /// Replaces records by name. Empty bytes delete one.
    func write(_ changes: [String: [UInt8]]) async throws
}

/// The timers of one object in one table.
public struct TimerRecord: Sendable {
    /// `TABLE/NAMESPACE/NAME`
    let name: String
    /// A JSON object with the milliseconds that each timer had run when the record was written.
    let bytes: [UInt8]
    /// The revision of that write.
    let revision: ResourceVersion

    public init(name: String, bytes: [UInt8], revision: ResourceVersion) {
        self.name = name
        self.bytes = bytes
        self.revision = revision
    }
}
