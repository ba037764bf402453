internal import Caching
import Kubernetes
internal import Wire

/// Decides what is written for a new event. The limits are those of Kubernetes' clients:
///
/// - A repeated event increases the count of the earlier one.
/// - Events about one object with the same reason and different messages are combined into one after the first few.
/// - An object that causes very many events gets only one more every few minutes.
struct EventLog: Sendable {
    /// An event to write.
    struct Entry: Sendable {
        fileprivate let key: Int
        let event: CoreV1.Event
        /// Whether it replaces an earlier event.
        let isRepeated: Bool
    }

    /// An event that did not repeat for this time is written as a new one.
    static let memory = Duration.seconds(600)
    /// With this number of different messages, events are combined.
    static let messagesMax = 10
    /// Number of events about one object that are written at once.
    static let burstMax = 25
    /// Interval between further events about such an object.
    static let pauseAfterBurst = Duration.seconds(300)
    /// Interval between two removals of entries that have no effect any more.
    static let cleanUpInterval = Duration.seconds(60)

    /// What an update of an event needs to know.
    private struct Written {
        let metadata: MetaV1.ObjectMeta
        let first: Timestamp?
        let last: Timestamp
        let count: Int
    }

    private struct Messages {
        var hashes: Set<Int> = []
        var last: Timestamp
    }

    /// How many more events can be written.
    private struct Budget {
        var count: Double
        var since: Timestamp

        func count(at now: Timestamp) -> Double {
            min(Double(burstMax), count + max(.zero, now - since) / pauseAfterBurst)
        }
    }

    /// By a hash of the object, the severity, the reason and the message. Clients can neither see nor predict the hashes.
    private var written: BoundedCache<Int, Written> = BoundedCache(bytesMax: 2 << 20)
    /// By a hash of the object, the severity and the reason.
    private var messages: BoundedCache<Int, Messages> = BoundedCache(bytesMax: 512 << 10)
    /// By a hash of the object and the severity.
    private var budgets: BoundedCache<Int, Budget> = BoundedCache(bytesMax: 256 << 10)
    /// Nanoseconds since 1970 in the name of the last new event.
    private var lastMoment: UInt64 = 0
    private var cleanedUpAt: Timestamp?

    /// The number of entries in all tables.
    var entryCount: Int { written.count + messages.count + budgets.count }

    /// Returns the event to write for `note`; nil if there were too many about its object.
    mutating func entry(for note: EventNote, component: String, now: Timestamp) -> Entry? {
        cleanUp(now)
        let regarding = note.regarding
        let subject: Int = Self.hash(
            note.severity.hashValue, regarding.kind, regarding.namespace, regarding.name, regarding.uid)
        let topic: Int = Self.hash(subject, note.reason)
        guard spend(note.hasOwnLimit ? topic : subject, now) else { return nil }
        let message: Int = note.message.hashValue
        let isCombined = combines(message, topic, now)
        let key: Int = isCombined ? topic : Self.hash(topic ^ message, regarding.fieldPath)
        var event = event(note, component, now)
        if isCombined { event.message = "(combined from similar events): " + note.message }
        guard let earlier = written.value(for: key), now - earlier.last < Self.memory else {
            event.metadata.name = regarding.eventName(at: nextMoment(now))
            return Entry(key: key, event: event, isRepeated: false)
        }
        event.metadata = earlier.metadata
        event.firstTimestamp = earlier.first
        event.count = earlier.count + 1
        return Entry(key: key, event: event, isRepeated: true)
    }

    mutating func remember(_ entry: Entry, as metadata: MetaV1.ObjectMeta) {
        guard let last = entry.event.lastTimestamp else { return }
        let known = Written(metadata: metadata, first: entry.event.firstTimestamp, last: last, count: entry.event.count)
        // The metadata may be a slice of the whole event's bytes.
        let bytes: Int = 1024 + entry.event.message.utf8.count + entry.event.involvedObject.name.utf8.count
        written.insert(known, for: entry.key, bytes: bytes)
    }

    mutating func forget(_ entry: Entry) { written.remove(entry.key) }

    /// Most entries are about objects that are gone. Kept until the tables are full, they would let memory grow for days.
    private mutating func cleanUp(_ now: Timestamp) {
        // Events about different objects do not come in the order of their times.
        if let cleanedUpAt, max(now - cleanedUpAt, cleanedUpAt - now) < Self.cleanUpInterval { return }
        cleanedUpAt = now
        written.removeAll { now - $0.last >= Self.memory }
        messages.removeAll { now - $0.last > Self.memory }
        budgets.removeAll { $0.count(at: now) >= Double(Self.burstMax) }
    }

    /// Returns whether another event about an object can be written now.
    private mutating func spend(_ subject: Int, _ now: Timestamp) -> Bool {
        let count: Double = budgets.value(for: subject)?.count(at: now) ?? Double(Self.burstMax)
        budgets.insert(Budget(count: count >= 1 ? count - 1 : count, since: now), for: subject, bytes: 0)
        return count >= 1
    }

    /// Records the hash of a message. Returns whether its event is combined with others.
    private mutating func combines(_ message: Int, _ topic: Int, _ now: Timestamp) -> Bool {
        var known = messages.value(for: topic) ?? Messages(last: now)
        if now - known.last > Self.memory { known.hashes = [] }
        known.last = now
        if known.hashes.count < Self.messagesMax { known.hashes.insert(message) }
        messages.insert(known, for: topic, bytes: 256)
        return known.hashes.count >= Self.messagesMax
    }

    private static func hash(_ start: Int, _ texts: String...) -> Int {
        var hasher = Hasher()
        hasher.combine(start)
        for text in texts { hasher.combine(text) }
        return hasher.finalize()
    }

    /// Returns a number that no earlier event has in its name, even if the clock has a low resolution.
    private mutating func nextMoment(_ now: Timestamp) -> UInt64 {
        let nanoseconds = now.seconds &* 1_000_000_000 &+ Int64(now.nanoseconds)
        lastMoment = max(lastMoment &+ 1, UInt64(bitPattern: nanoseconds))
        return lastMoment
    }

    private func event(_ note: EventNote, _ component: String, _ now: Timestamp) -> CoreV1.Event {
        CoreV1.Event {
            let namespace = note.regarding.namespace
            $0.metadata.namespace = namespace.isEmpty ? "default" : namespace
            $0.involvedObject = note.regarding
            $0.reason = note.reason
            $0.message = note.message
            $0.source.component = component
            $0.source.host = note.host
            $0.firstTimestamp = now.wholeSeconds
            $0.lastTimestamp = now.wholeSeconds
            $0.count = 1
            $0.type = note.severity.rawValue
            $0.reportingComponent = component
            $0.reportingInstance = note.host
        }
    }
}

extension CoreV1.ObjectReference {
    /// `web-1.18a3f2c5d7e90b42`. The object's uid replaces a name that is too long, or that is not valid for an event.
    fileprivate func eventName(at moment: UInt64) -> String {
        let suffix = "." + String(moment, radix: 16)
        return Syntax.dnsSubdomain(name + suffix).isEmpty ? name + suffix : uid + suffix
    }
}
