import Audit
import Dispatch
import Posix
import Synchronization
import Timeouts
import Transport

/// Writes the audit log in order, outside of the threads that answer requests.
///
/// Events that are missing are counted and reported.
package final class AuditLogWriter: AuditBackend {
    /// What requests wait for: the values of `--audit-log-mode`.
    package enum Mode: String, CaseIterable {
        /// Nothing.
        case batch
        /// Their events. A request that is cancelled while it waits for its first event fails.
        case blocking
        /// The same. A request also fails if the write of its first event fails.
        case strict = "blocking-strict"
    }

    /// Receives whether the request may go on.
    private typealias Waiter = CheckedContinuation<Bool, Never>

    private struct Queue {
        /// The lines whose writing has not begun, by their numbers.
        var lines: [Int: [UInt8]] = [:]
        /// Those of `lines` that nobody waits for. The others are limited with their requests.
        var buffered: (count: Int, bytes: Int) = (0, 0)
        /// By the number of a line that is in `lines`, or is being written.
        var waiters: [Int: Waiter] = [:]
        var isWriting: Bool = false
        var isStallReported: Bool = false
    }

    /// Bytes of events that nobody waits for.
    private static let bytesMax = 256 << 20
    /// How long a cancelled request still waits, so that it fails only if the log is stalled.
    private static let grace: DispatchTimeInterval = .seconds(1)
    /// How long the end of this process waits for the last events.
    private static let flushDurationMax: Duration = .seconds(5)

    private let settings: AuditSettings.Log
    private let queue = Mutex(Queue())
    private let lost: AuditLosses
    private let file: Mutex<AuditLogFile>
    private let oldFiles: OldAuditLogs?
    private let report: @Sendable (String) -> Void
    private let writing = DispatchQueue(label: "audit log")
    private let cleaning = DispatchQueue(label: "old audit logs", qos: .utility)
    private let numbers: Atomic<Int> = Atomic(0)

    /// - Parameter report: Called when writing begins to fail or stalls, and when it works again after a loss.
    package init(_ file: AuditLogFile, _ settings: AuditSettings.Log, report: @escaping @Sendable (String) -> Void) {
        (oldFiles, self.settings, self.report) = (file.oldFiles, settings, report)
        self.file = Mutex(file)
        lost = AuditLosses(in: "the audit log", report: report)
        cleaning.async { [self] in tidyOldFiles() }
    }

    deinit { file.withLock { $0.close() } }

    package func write(_ event: AuditEvent) async -> Bool {
        guard settings.mode != .batch else {
            enqueue(event)
            return true
        }
        guard let line = line(event) else { return settings.mode != .strict }
        return await wait(for: line)
    }

    package func enqueue(_ event: AuditEvent) {
        guard let line = line(event) else { return }
        let number: Int = nextNumber()
        add(line, number, nil)
        buffer(number)
    }

    package func flush() async {
        guard await within(Self.flushDurationMax, { [self] in await wait(for: []) }) == nil else { return }
        report("the audit log is stalled, so its last events are lost")
    }

    private func line(_ event: AuditEvent) -> [UInt8]? {
        guard let bytes = settings.encoding.bytes(event, endsLine: true) else {
            lost.lose(because: "an event is too large without its objects")
            return nil
        }
        return bytes
    }

    private func nextNumber() -> Int { numbers.add(1, ordering: .relaxed).newValue }

    private func wait(for line: [UInt8]) async -> Bool {
        let number: Int = nextNumber()
        return await withTaskCancellationHandler {
            await withCheckedContinuation { (waiter: Waiter) in
                add(line, number, waiter)
                // The handler may have run before there was a waiter.
                if Task.isCancelled { giveUp(number) }
            }
        } onCancel: {
            giveUp(number)
        }
    }

    /// - Parameter waiter: Nil if nobody waits for the line.
    private func add(_ line: [UInt8], _ number: Int, _ waiter: Waiter?) {
        let wasWriting: Bool = queue.withLock { queue in
            queue.lines[number] = line
            queue.waiters[number] = waiter
            return exchange(&queue.isWriting, with: true)
        }
        if !wasWriting { CurrentEventLoop.afterReadyWork { [self] in writing.async { [self] in writeLines() } } }
    }

    /// Ends the wait for a line, unless it is written within ``grace``.
    private func giveUp(_ number: Int) {
        DispatchQueue.global().asyncAfter(deadline: .now() + Self.grace) { [weak self] in
            guard let self, let waiter = queue.withLock({ $0.waiters.removeValue(forKey: number) }) else { return }
            if !queue.withLock({ exchange(&$0.isStallReported, with: true) }) {
                report("requests time out, because the audit log is stalled: check its disk, or the reader of its pipe")
            }
            buffer(number)
            waiter.resume(returning: false)
        }
    }

    /// Keeps a line that nobody waits for, or drops it if the buffer is full.
    private func buffer(_ number: Int) {
        let isKept: Bool = queue.withLock { queue in
            guard let size = queue.lines[number]?.count else { return true }
            let (count, bytes) = queue.buffered
            guard count == 0 || count < settings.eventsMax && bytes + size <= Self.bytesMax else {
                queue.lines[number] = nil
                return false
            }
            queue.buffered = (count + 1, bytes + size)
            return true
        }
        if !isKept {
            lost.lose(because: "\(settings.eventsMax) events or \(Self.bytesMax) bytes are waiting to be written")
        }
    }

    /// Writes until no lines are left.
    private func writeLines() {
        while let lines = nextLines() {
            var isWritten = true
            for (_, line) in lines.sorted(by: { $0.key < $1.key }) where !line.isEmpty {
                do throws(FileError) {
                    let isNewFile = try file.withLock { (file) throws(FileError) in try file.write(line) }
                    lost.succeed()
                    if isNewFile { cleaning.async { [self] in tidyOldFiles() } }
                } catch {
                    lost.lose(because: "\(error)")
                    isWritten = false
                }
            }
            let waiters: [Waiter] = queue.withLock { queue in
                lines.keys.compactMap { queue.waiters.removeValue(forKey: $0) }
            }
            for waiter in waiters { waiter.resume(returning: isWritten || settings.mode != .strict) }
        }
    }

    private func nextLines() -> [Int: [UInt8]]? {
        queue.withLock { queue in
            queue.buffered = (0, 0)
            queue.isStallReported = false
            queue.isWriting = !queue.lines.isEmpty
            return queue.isWriting ? exchange(&queue.lines, with: [:]) : nil
        }
    }

    private func tidyOldFiles() {
        do throws(FileError) { try oldFiles?.tidy() } catch {
            report("old files of the audit log are not removed or compressed: \(error)")
        }
    }

    package var losses: [(plugin: String, events: Int64)] { [("log", lost.events)] }
}
