import APIErrors
public import Kubernetes
public import Logging
import Synchronization
public import Wire

/// An event about an object, for users to read with `kubectl describe`.
public struct EventNote: Hashable, Sendable {
    public enum Severity: String, Sendable {
        case normal = "Normal"
        case warning = "Warning"
    }

    public var regarding: CoreV1.ObjectReference
    public var severity: Severity
    /// `ScalingReplicaSet`
    public var reason: String
    public var message: String
    /// The node that reports the event; empty for other components.
    public var host = ""
    /// Whether it is written even if other reasons have used up the events of its object.
    public var hasOwnLimit: Bool = false

    public init(
        _ severity: Severity, about regarding: CoreV1.ObjectReference, _ reason: String,
        _ message: String
    ) {
        self.regarding = regarding
        self.severity = severity
        self.reason = reason
        self.message = message
    }
}

extension CoreV1.ObjectReference {
    /// A reference to `object` with the fields that events use, including uid and resourceVersion.
    public init(to object: Message) {
        let metadata = object.objectMeta
        self.init {
            $0.kind = object.type.kind
            $0.apiVersion = object.type.apiVersion
            $0.namespace = metadata.namespace
            $0.name = metadata.name
            $0.uid = metadata.uid
            $0.resourceVersion = metadata.resourceVersion
        }
    }
}

/// Writes events in the background, in order for each object. Counts repeated ones, and combines many similar ones; see ``EventLog``.
///
/// Events are best effort: when the queue is full, the newest are dropped.
public final class EventRecorder: Sendable {
    /// An event with the time at which it was recorded.
    private typealias Recorded = (note: EventNote, time: Timestamp)

    private struct Queue {
        var events: [Recorded] = []
        var bytes: Int = 0
    }

    /// About 30,000 usual events. Controllers without a rate limit record that many in a burst.
    private static let pendingBytesMax: Int = 16 << 20
    /// The memory of a queued event besides its message.
    private static let eventBytes: Int = 512
    /// Longer messages are truncated. They can quote a whole object.
    private static let messageBytesMax: Int = 16 << 10
    /// The number of events that are written together.
    private static let batchMax: Int = 64

    private let client: any APIClient
    private let component: String
    private let time: any TimeSource
    private let logger: Logger
    private let failures: FailureLog
    private let pending: Mutex<Queue> = Mutex(Queue())
    /// Has an element when ``pending`` may have some.
    private let arrivals: AsyncStream<Void>
    private let arrival: AsyncStream<Void>.Continuation
    private let log: Mutex<EventLog>

    /// - Parameters:
    ///   - component: The source of the events, such as `deployment-controller`.
    ///   - failures: Logs events that are not written, with failures of others.
    public init(
        client: any APIClient, component: String, time: any TimeSource, logger: Logger, failures: FailureLog? = nil
    ) {
        self.client = client
        self.component = component
        self.time = time
        self.logger = logger
        self.failures = failures ?? FailureLog(time: time)
        (arrivals, arrival) = AsyncStream.makeStream(bufferingPolicy: .bufferingNewest(1))
        log = Mutex(EventLog())
    }

    /// Enqueues `note`. Never waits.
    public func record(_ note: EventNote) {
        var note = note
        if note.message.utf8.count > Self.messageBytesMax {
            note.message = String(decoding: note.message.utf8.prefix(Self.messageBytesMax), as: UTF8.self) + "..."
        }
        let now: Timestamp = time.now
        let isFirst: Bool = pending.withLock { pending in
            guard pending.bytes < Self.pendingBytesMax else { return false }
            pending.events.append((note, now))
            pending.bytes += Self.eventBytes + note.message.utf8.count
            return pending.events.count == 1
        }
        if isFirst { arrival.yield() }
    }

    /// Writes recorded events until the task is cancelled.
    public func run() async {
        for await _ in arrivals {
            let events: [Recorded] = pending.withLock { exchange(&$0, with: Queue()) }.events
            for round in Self.rounds(of: events) {
                for start in stride(from: 0, to: round.count, by: Self.batchMax) where !Task.isCancelled {
                    await write(round[start...].prefix(Self.batchMax))
                }
            }
        }
    }

    /// Returns the first event about each object, then the second, and so on. An event may repeat the one before it.
    private static func rounds(of events: [Recorded]) -> [[Recorded]] {
        var rounds: [[Recorded]] = []
        var counts: [String: Int] = [:]
        for event in events {
            let name: String = event.note.regarding.name
            let index: Int = counts[name] ?? 0
            counts[name] = index + 1
            if index == rounds.count { rounds.append([]) }
            rounds[index].append(event)
        }
        return rounds
    }

    /// Writes events about different objects.
    private func write(_ events: ArraySlice<Recorded>) async {
        let entries: [(event: Recorded, entry: EventLog.Entry)] = log.withLock { log in
            events.compactMap { event in
                log.entry(for: event.note, component: component, now: event.time).map { (event, $0) }
            }
        }
        guard !entries.isEmpty else { return }
        let results: [Result<Message, APIError>] = await client.send(each: entries.map(\.entry)) {
            [client] (entry: EventLog.Entry) async throws(APIError) in
            try await Self.send(entry, client)
        }
        for ((event, entry), result) in zip(entries, results) {
            switch result {
            case .success(let written): log.withLock { $0.remember(entry, as: written.objectMeta) }
            case .failure(let error): await recover(from: error, event, entry)
            }
        }
    }

    private static func send(_ entry: EventLog.Entry, _ client: any APIClient) async throws(APIError) -> Message {
        let event = entry.event
        let options = WriteOptions(returnsMetadata: true)
        let address = ResourceAddress(
            event.tree.type, namespace: event.metadata.namespace, name: entry.isRepeated ? event.metadata.name : nil)
        return entry.isRepeated
            ? try await client.update(event.tree, at: address, options)
            : try await client.create(event.tree, at: address, options)
    }

    private func recover(from error: APIError, _ event: Recorded, _ entry: EventLog.Entry) async {
        log.withLock { $0.forget(entry) }
        // Another client has deleted or changed the event whose count was to be increased, so this writes a new one.
        if entry.isRepeated, error.isNotFound || error.isConflict { return await write([event]) }
        if error.reason == .forbidden || error.isNotFound { return }
        // A component that stops drops its pending events.
        if Task.isCancelled { return }
        failures.warn("event \(event.note.reason)", error, logger)
    }
}
