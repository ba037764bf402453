/// Events that wait to be sent, and when they are. Has no clock and no connections.
struct AuditBatches {
    /// Requests at a time.
    static let sendingMax = 16

    private let settings: AuditSettings.Webhook
    private var waiting: [[UInt8]] = []
    private var waitingBytes = 0
    private var oldest: ContinuousClock.Instant?
    private(set) var sendingCount = 0
    private var sentEvents = 0
    private var isFlushing = false

    init(_ settings: AuditSettings.Webhook) { self.settings = settings }

    /// Whether all events are sent.
    var isEmpty: Bool { waiting.isEmpty && sendingCount == 0 }

    /// - Returns: False if there are too many events, so that this one is lost.
    mutating func add(_ event: [UInt8], at now: ContinuousClock.Instant) -> Bool {
        guard waiting.count + sentEvents < settings.eventsMax else { return false }
        waiting.append(event)
        waitingBytes += event.count
        oldest = oldest ?? now
        return true
    }

    /// Makes all that is waiting due.
    mutating func flush() { isFlushing = true }

    /// Returns the events of the next request; nil if none are due. ``end(_:)`` must follow.
    mutating func next(at now: ContinuousClock.Instant) -> [[UInt8]]? {
        guard let oldest, sendingCount < Self.sendingMax else { return nil }
        let isFull = waiting.count >= settings.batchEventsMax || waitingBytes >= settings.batchBytesMax
        guard isFull || isFlushing || oldest.duration(to: now) >= settings.batchWait else { return nil }
        var (count, bytes) = (0, 0)
        while count < min(waiting.count, settings.batchEventsMax) {
            bytes += waiting[count].count
            // One that is larger than a batch may be is sent alone.
            if count > 0, bytes > settings.batchBytesMax { break }
            count += 1
        }
        let batch = Array(waiting.prefix(count))
        waiting.removeFirst(count)
        waitingBytes = waiting.reduce(0) { $0 + $1.count }
        self.oldest = waiting.isEmpty ? nil : now
        sendingCount += 1
        sentEvents += count
        return batch
    }

    /// Records that a request has ended, whatever its result.
    mutating func end(_ batch: [[UInt8]]) {
        sendingCount -= 1
        sentEvents -= batch.count
    }
}
