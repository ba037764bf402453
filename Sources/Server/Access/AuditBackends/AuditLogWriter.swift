import Audit
import Dispatch
import Posix
import Synchronization
import Transport

/// Writes the audit log in order, outside of the threads that answer requests.
///
/// Events that are missing are counted and reported.
package final class AuditLogWriter: AuditBackend {
    /// What requests wait for: the values of `--audit-log-mode`.
    package enum Mode: String, CaseIterable {
        /// Nothing.
        case batch
        /// Their events, unless the disk is too slow.
        case blocking
        /// The same. A request whose first event cannot be written fails.
        case strict = "blocking-strict"
    }

    /// Receives whether the lines are written.
    private typealias Waiter = CheckedContinuation<Bool, Never>

    private struct Queue {
        var lines: [[UInt8]] = []
        var bytes = 0
        /// Who waits for `lines`.
        var waiters: [Waiter] = []
        /// Who waits for the lines that are being written.
        var waitersOfWriting: [Waiter] = []
        /// When the present writing began; nil if nothing is written.
        var writingSince: ContinuousClock.Instant?
        /// Nobody waits for a slow disk.
        var isSlow = false
    }

    /// Bytes of events that wait to be written.
    private static let bytesMax = 256 << 20

    private let settings: AuditSettings.Log
    private let queue = Mutex(Queue())
    private let lost: AuditLosses
    private let file: Mutex<AuditLogFile>
    private let oldFiles: OldAuditLogs?
    private let report: @Sendable (String) -> Void
    private let writing = DispatchQueue(label: "audit log")
    private let cleaning = DispatchQueue(label: "old audit logs", qos: .utility)
    private let watch = Mutex<Task<Void, Never>?>(nil)

    /// - Parameters:
    ///   - waitMax: The time after which a request waits for the disk no longer, give or take as much again.
    ///   - report: Called when writing begins to fail, and when it works again.
    package init(
        _ file: AuditLogFile, _ settings: AuditSettings.Log, waitMax: Duration = .seconds(5),
        report: @escaping @Sendable (String) -> Void
    ) {
        (oldFiles, self.settings, self.report) = (file.oldFiles, settings, report)
        self.file = Mutex(file)
        lost = AuditLosses(in: "the audit log", report: report)
        cleaning.async { [self] in tidyOldFiles() }
        let task = Task { [weak self] in
            while true {
                do { try await Task.sleep(for: waitMax) } catch { return }
                self?.releaseWaiters(after: waitMax)
            }
        }
        watch.withLock { $0 = task }
    }

    deinit {
        watch.withLock { $0?.cancel() }
        file.withLock { $0.close() }
    }

    package func write(_ event: AuditEvent) async -> Bool {
        guard settings.mode != .batch else {
            enqueue(event)
            return true
        }
        guard let line = line(event) else { return settings.mode != .strict }
        let isWritten = await wait(for: line)
        return isWritten || settings.mode != .strict
    }

    package func enqueue(_ event: AuditEvent) {
        if let line = line(event) { add(line, nil) }
    }

    package func flush() async { _ = await wait(for: []) }

    private func line(_ event: AuditEvent) -> [UInt8]? {
        guard let bytes = settings.encoding.bytes(event, endsLine: true) else {
            lost.lose(because: "an event is too large without its objects")
            return nil
        }
        return bytes
    }

    private func wait(for line: [UInt8]) async -> Bool {
        await withCheckedContinuation { add(line, $0) }
    }

    /// - Parameter waiter: Nil if nobody waits for the line.
    private func add(_ line: [UInt8], _ waiter: Waiter?) {
        let (isAdded, waits, isFirst) = queue.withLock { queue in
            let hasSpace = queue.lines.count < settings.eventsMax && queue.bytes + line.count <= Self.bytesMax
            guard hasSpace || queue.lines.isEmpty else { return (false, false, false) }
            queue.lines.append(line)
            queue.bytes += line.count
            let waits = waiter != nil && !queue.isSlow
            if let waiter, waits { queue.waiters.append(waiter) }
            defer { queue.writingSince = queue.writingSince ?? .now }
            return (true, waits, queue.writingSince == nil)
        }
        if !isAdded {
            lost.lose(because: "\(settings.eventsMax) events or \(Self.bytesMax) bytes are waiting to be written")
        }
        if isFirst { CurrentEventLoop.afterReadyWork { [self] in writing.async { [self] in writeLines() } } }
        if !waits { waiter?.resume(returning: false) }
    }

    /// Writes until no lines are left.
    private func writeLines() {
        while let lines = nextLines() {
            var isWritten = true
            for line in lines where !line.isEmpty {
                do throws(FileError) {
                    let isNewFile = try file.withLock { (file) throws(FileError) in try file.write(line) }
                    lost.succeed()
                    if isNewFile { cleaning.async { [self] in tidyOldFiles() } }
                } catch {
                    lost.lose(because: "\(error)")
                    isWritten = false
                }
            }
            let waiters = queue.withLock { queue in
                defer { (queue.waitersOfWriting, queue.isSlow) = ([], false) }
                return queue.waitersOfWriting
            }
            for waiter in waiters { waiter.resume(returning: isWritten) }
        }
    }

    private func nextLines() -> [[UInt8]]? {
        queue.withLock { queue in
            guard !queue.lines.isEmpty else {
                queue.writingSince = nil
                return nil
            }
            defer { (queue.lines, queue.bytes, queue.waiters) = ([], 0, []) }
            (queue.waitersOfWriting, queue.writingSince) = (queue.waiters, .now)
            return queue.lines
        }
    }

    /// Lets all requests go on if a write has taken longer than `limit`.
    private func releaseWaiters(after limit: Duration) {
        let waiters: [Waiter] = queue.withLock { queue in
            guard let start = queue.writingSince, start.duration(to: .now) >= limit else { return [] }
            defer { (queue.waiters, queue.waitersOfWriting, queue.isSlow) = ([], [], true) }
            return queue.waitersOfWriting + queue.waiters
        }
        for waiter in waiters { waiter.resume(returning: false) }
    }

    private func tidyOldFiles() {
        do throws(FileError) { try oldFiles?.tidy() } catch {
            report("old files of the audit log are not removed or compressed: \(error)")
        }
    }

    package var losses: [(plugin: String, events: Int64)] { [("log", lost.events)] }
}
