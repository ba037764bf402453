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
    /// Maximum number of events in the queue.
    public static let pendingMax = 1024
    /// Longer messages are truncated. They can quote a whole object.
    private static let messageBytesMax: Int = 16 << 10
    /// The number of objects whose events are written at the same time, so that the store syncs them together.
    private static let concurrencyMax: Int = 16

    private let client: any APIClient
    private let component: String
    private let time: any TimeSource
    private let logger: Logger
    private let failures: FailureLog
    private let pending = Mutex<[EventNote]>([])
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
        let isFirst: Bool = pending.withLock { pending in
            if pending.count < Self.pendingMax { pending.append(note) }
            return pending.count == 1
        }
        if isFirst { arrival.yield() }
    }

    /// Writes recorded events until the task is cancelled.
    public func run() async {
        for await _ in arrivals {
            let notes: [EventNote] = pending.withLock { pending in
                defer { pending = [] }
                return pending
            }
            let lanes: [Int: [EventNote]] = Dictionary(grouping: notes) {
                $0.regarding.name.hashValue & (Self.concurrencyMax - 1)
            }
            guard lanes.count > 1 else {
                await write(notes)
                continue
            }
            await withDiscardingTaskGroup { group in
                for lane in lanes.values { group.addTask { await self.write(lane) } }
            }
        }
    }

    private func write(_ notes: [EventNote]) async {
        for note in notes where !Task.isCancelled { await write(note) }
    }

    private func write(_ note: EventNote) async {
        let entry = log.withLock { log in
            log.entry(for: note, component: component, now: time.now)
        }
        guard let entry else { return }
        let event = entry.event
        let options = WriteOptions(returnsMetadata: true)
        let address = ResourceAddress(
            event.tree.type, namespace: event.metadata.namespace, name: entry.isRepeated ? event.metadata.name : nil)
        do throws(APIError) {
            let written =
                entry.isRepeated
                ? try await client.update(event.tree, at: address, options)
                : try await client.create(event.tree, at: address, options)
            log.withLock { $0.remember(entry, as: written.objectMeta) }
        } catch {
            log.withLock { $0.forget(entry) }
            // Another client has deleted or changed the event whose count was to be increased, so this writes a new
            // one.
            if entry.isRepeated, error.isNotFound || error.isConflict { return await write(note) }
            if error.reason == .forbidden || error.isNotFound { return }
            // A component that stops drops its pending events.
            if Task.isCancelled { return }
            failures.warn("event \(note.reason)", error, logger)
        }
    }
}
