import Dispatch
import Logging
import Monitoring
import Registry
import Store
import StoreCore
import Synchronization

/// A member's snapshots: takes the scheduled ones, runs their hook, and has the metrics.
package final class Snapshots: Sendable {
    private struct Attempts {
        var failures: Int = 0
        var consecutiveFailures: Int = 0

        /// Returns the number of consecutive failures.
        mutating func fail() -> Int {
            failures += 1
            consecutiveFailures += 1
            return consecutiveFailures
        }
    }

    private struct State {
        var snapshots = Attempts()
        var hooks = Attempts()
        var duration: Duration = .zero
        var lastDownload: Int64 = 0
        /// The file that the hook is reading.
        var busy: String?
    }

    private let store: Store
    private let keys: ClusterKeys?
    private let encryption: EncryptionAtRest?
    private let schedule: SnapshotSchedule?
    private let directory: SnapshotDirectory?
    private let now: @Sendable () -> Int64
    private let state = Mutex(State())
    private let queue = DispatchQueue(label: "snapshots")
    private let logger = Logger(label: "snapshots")

    /// - Parameters:
    ///   - keys: Nil if they are not to be recorded.
    ///   - now: Seconds since 1970.
    package init(
        of store: Store, keys: ClusterKeys?, encryption: EncryptionAtRest?, schedule: SnapshotSchedule?, member: String,
        dataDirectory: String, now: @escaping @Sendable () -> Int64
    ) {
        self.store = store
        self.keys = keys
        self.encryption = encryption
        self.schedule = schedule
        self.now = now
        directory = schedule.map { [logger] in
            SnapshotDirectory($0, member: member, dataDirectory: dataDirectory, logger: logger)
        }
    }

    /// Returns when the store has all acknowledged writes and the fingerprints of the cluster's keys.
    package func prepare() async throws(StoreError) {
        try await store.confirmNewest()
        do throws(StoreError) {
            try await keys?.record(in: store)
            try await store.confirmNewest()
        } catch { logger.warning("the snapshot may not name the current CA and service account key: \(error)") }
    }

    /// Records that a client has received a snapshot.
    package func recordDownload(of revision: Revision, isConfirmed: Bool) {
        if isConfirmed { state.withLock { $0.lastDownload = now() } }
        logger.info("sent a snapshot of revision \(revision)\(isConfirmed ? "" : ", which may be stale")")
    }

    /// Follows the schedule until the task is cancelled.
    package func run() async {
        guard let schedule, let directory, case .success(let wasInterrupted) = await blocking(directory.load) else {
            return
        }
        let (news, announce) = AsyncStream.makeStream(of: Void.self, bufferingPolicy: .bufferingNewest(1))
        // A slow hook delays no snapshot.
        async let copying: Void = copy(at: news, schedule, directory)
        var delay = directory.catalog.delay(interval: schedule.interval, now: now())
        // The snapshot may have ended the process, for example by the memory that it needs.
        if wasInterrupted { delay = max(delay, schedule.retryDelay(failures: 4)) }
        while true {
            announce.yield()
            do { try await Task.sleep(for: delay) } catch { break }
            do {
                try await take(schedule, directory)
                delay = schedule.interval
            } catch {
                if Task.isCancelled { break }
                delay = schedule.retryDelay(failures: state.withLock { $0.snapshots.fail() })
                logger.error("no snapshot was taken, and the next attempt is in \(delay): \(error)")
            }
        }
        await copying
    }

    private func take(_ schedule: SnapshotSchedule, _ directory: SnapshotDirectory) async throws {
        let start = ContinuousClock.now
        do throws(StoreError) { try await prepare() } catch {
            throw BackupError("this member cannot confirm that its data is current (\(error)): run martlet doctor")
        }
        let heldBefore = directory.catalog.held(retention: schedule.retention).map(\.path)
        let entry = try await blocking { [self] in
            let time = now()
            let entry = try directory.add(store.backup(takenAt: time), takenAt: time)
            directory.removeExpired(except: state.withLock { $0.busy })
            return entry
        }.get()
        state.withLock {
            $0.duration = start.duration(to: .now)
            $0.snapshots.consecutiveFailures = 0
        }
        logger.info("saved \(entry.path): \(entry.bytes) bytes")
        for held in directory.catalog.held(retention: schedule.retention) where !heldBefore.contains(held.path) {
            logger.warning(
                """
                \(held.path) is kept beyond --snapshot-retention, since it has \(held.objects) objects of users and \
                the cluster has \(entry.objects): undelete them, or delete the file
                """)
        }
        for key in missingKeys {
            logger.warning("snapshots in \(schedule.directory) need the encryption key \(key): keep a copy of it")
        }
    }

    /// Runs the hook until it has succeeded for the newest snapshot.
    private func copy(at news: AsyncStream<Void>, _ schedule: SnapshotSchedule, _ directory: SnapshotDirectory) async {
        guard let hook = schedule.hook else { return }
        for await _ in news {
            while let entry = directory.catalog.entries.last, !entry.isCopied, !Task.isCancelled {
                do {
                    state.withLock { $0.busy = entry.path }
                    defer { state.withLock { $0.busy = nil } }
                    try await hook.run(on: entry.path)
                    state.withLock { $0.hooks.consecutiveFailures = 0 }
                    try await blocking { directory.markCopied(entry.path) }.get()
                } catch {
                    if Task.isCancelled { return }
                    let delay = schedule.retryDelay(failures: state.withLock { $0.hooks.fail() })
                    logger.error("--snapshot-hook failed for \(entry.path), and runs again in \(delay): \(error)")
                    do { try await Task.sleep(for: delay) } catch { return }
                }
            }
        }
    }

    /// Runs `work` on the queue. A cancelled task does not wait for it, since a network file system can hang.
    private func blocking<Value: Sendable>(
        _ work: @escaping @Sendable () throws -> Value
    ) async -> Result<Value, any Error> {
        let (results, result) = AsyncStream.makeStream(of: Result<Value, any Error>.self)
        queue.async { result.yield(Result { try work() }) }
        for await first in results { return first }
        return .failure(CancellationError())
    }
}

// MARK: Metrics

extension Snapshots {
    /// The encryption keys that the kept snapshots need, and that the configuration no longer has.
    private var missingKeys: [String] {
        let configured = encryption?.qualifiedKeyNames ?? []
        return Set(directory?.catalog.entries.flatMap(\.encryptionKeys) ?? []).subtracting(configured).sorted()
    }

    package var families: [MetricFamily] {
        func family(_ name: String, _ help: String, _ value: some BinaryInteger) -> MetricFamily {
            MetricFamily("martlet_snapshot_\(name)", name.hasSuffix("_total") ? .counter : .gauge, help, Int64(value))
        }
        let state = state.withLock { $0 }
        let catalog = directory?.catalog ?? SnapshotCatalog()
        let newest = catalog.entries.last
        let interval: Int64 = schedule?.interval.components.seconds ?? 0
        let held = catalog.held(retention: schedule?.retention ?? 1)
        return [
            family("interval_seconds", "Time between scheduled snapshots; 0 without a schedule.", interval),
            family("last_success_timestamp_seconds", "Time of the newest scheduled snapshot.", newest?.takenAt ?? 0),
            family(
                "last_download_timestamp_seconds", "Time at which a client last got a snapshot.", state.lastDownload),
            family("size_bytes", "Compressed size of the newest scheduled snapshot.", newest?.bytes ?? 0),
            MetricFamily(
                "martlet_snapshot_duration_seconds", .gauge, "Duration of the newest scheduled snapshot.",
                [MetricFamily.Sample([], .number(state.duration / .seconds(1)))]),
            family("files", "Scheduled snapshots that this member keeps.", catalog.entries.count),
            family("held_files", "Snapshots kept beyond the retention after a loss of objects.", held.count),
            family("missing_keys", "Encryption keys that kept snapshots need and the server lacks.", missingKeys.count),
            family("failures_total", "Scheduled snapshots that failed.", state.snapshots.failures),
            family(
                "failing", "Whether the last scheduled snapshot failed.", min(1, state.snapshots.consecutiveFailures)),
            family("hook_failures_total", "Runs of the snapshot hook that failed.", state.hooks.failures),
            family("hook_failing", "Whether the hook's last run failed.", min(1, state.hooks.consecutiveFailures)),
        ]
    }
}
