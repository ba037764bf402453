import APIClient
import APIErrors
import Logging
import Synchronization
import Wire

/// The timers of all controllers. With a ``TimerHandover``, they keep running through changes of the leader.
///
/// The leader stores how long each timer has run when it starts or ends one. The next leader adds the time since it has
/// seen that write's revision. A timer is therefore never early, and no two clocks are compared.
final class Timers: Sendable {
    private struct RecordID: Hashable {
        let table: String
        let key: ObjectKey

        var name: String { "\(table)/\(key.namespace)/\(key.name)" }
    }

    /// Changes that come sooner share a write.
    private static let writePause: Duration = .milliseconds(200)
    private static let recordsPerWriteMax: Int = 1024
    private static let bytesPerWriteMax: Int = 1 << 20

    let clock: ListeningClock
    private let store: (any TimerStore)?
    private let time: any TimeSource
    private let logger: Logger
    private let failures: FailureLog
    private let tables: Mutex<[String: TimerTable]> = Mutex([:])
    private let unwritten: Mutex<Set<RecordID>> = Mutex([])
    private let changes: (stream: AsyncStream<Void>, continuation: AsyncStream<Void>.Continuation) =
        AsyncStream.makeStream(bufferingPolicy: .bufferingNewest(1))
    private let isRestored: Latch = Latch()

    init(_ succession: TimerHandover?, time: any TimeSource, logger: Logger, failures: FailureLog) {
        clock = succession?.clock ?? ListeningClock(time)
        store = succession?.store
        self.time = time
        self.logger = logger
        self.failures = failures
    }

    /// - Parameter name: It is stored, so it must stay the same in later versions.
    func table(_ name: String) -> TimerTable {
        tables.withLock { tables in
            let table: TimerTable =
                tables[name] ?? TimerTable(clock) { [weak self] in self?.noteChange(RecordID(table: name, key: $0)) }
            tables[name] = table
            return table
        }
    }

    /// Returns when the tables have the timers of earlier leaders, or the task is cancelled.
    func waitUntilRestored() async { await isRestored.wait() }

    /// Runs until the task is cancelled.
    func run() async {
        async let ticking: Void = clock.run()
        if let store, let records = await repeating({ try await store.read() }) { records.forEach(restore) }
        isRestored.open()
        for await _ in changes.stream {
            guard let store, await repeating({ try await writeChanges(to: store) }) != nil else { continue }
            do { try await time.sleep(for: Self.writePause) } catch { break }
        }
        await ticking
    }

    private func noteChange(_ id: RecordID) {
        guard store != nil else { return }
        unwritten.withLock { _ = $0.insert(id) }
        changes.continuation.yield()
    }

    /// Returns nil if the task is cancelled before `work` succeeds.
    private func repeating<Result>(_ work: () async throws -> Result) async -> Result? {
        while !Task.isCancelled {
            do { return try await work() } catch {
                if !Task.isCancelled { failures.warn("the controllers' timers", .noResponse("\(error)"), logger) }
            }
            do { try await time.sleep(for: .seconds(1)) } catch { break }
        }
        return nil
    }

    private func writeChanges(to store: any TimerStore) async throws {
        while unwritten.withLock({ !$0.isEmpty }) {
            var records: [RecordID: [UInt8]] = [:]
            var byteCount: Int = 0
            while records.count < Self.recordsPerWriteMax, byteCount < Self.bytesPerWriteMax,
                let id = unwritten.withLock({ $0.popFirst() })
            {
                records[id] = bytes(of: table(id.table)[id.key])
                byteCount += records[id]?.count ?? 0
            }
            do { try await store.write(Dictionary(uniqueKeysWithValues: records.map { ($0.name, $1) })) } catch {
                unwritten.withLock { [records] in $0.formUnion(records.keys) }
                throw error
            }
        }
    }

    private func bytes(of starts: TimerTable.Starts) -> [UInt8] {
        guard !starts.isEmpty else { return [] }
        let now: Duration = clock.now
        var fields: ValueMap = ValueMap()
        for (name, start) in starts { fields[name] = .int(Int64((now - start) / Duration.milliseconds(1))) }
        return Value.map(fields).json
    }

    private func restore(_ record: TimerRecord) {
        let parts = record.name.split(separator: "/", maxSplits: 2, omittingEmptySubsequences: false).map(String.init)
        let value: Value
        do throws(JSONError) { value = try Value(json: record.bytes) } catch { value = .null }
        guard parts.count == 3, case .map(let fields) = value else {
            return logger.warning("the timers of \(record.name) start again, because their record cannot be read")
        }
        let id: RecordID = RecordID(table: parts[0], key: ObjectKey(namespace: parts[1], name: parts[2]))
        // Version 0.3.0 has stored these. A record without timers is deleted.
        if id.table.hasSuffix(".brakes") { return noteChange(id) }
        let writtenAt: Duration = clock.time(of: record.revision)
        var starts: TimerTable.Starts = [:]
        for field in fields.entries {
            if case .int(let milliseconds) = field.value { starts[field.key] = writtenAt - .milliseconds(milliseconds) }
        }
        table(id.table).restore(starts, of: id.key)
    }
}
