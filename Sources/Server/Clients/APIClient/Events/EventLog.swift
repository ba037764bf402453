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
        fileprivate let key: Key
        let event: CoreV1.Event
        /// Whether it replaces an earlier event.
        let isRepeated: Bool
    }

    /// Maximum number of entries in each table. A full one is emptied.
    static let entriesMax = 1024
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

    fileprivate struct Subject: Hashable {
        let kind: String
        let namespace: String
        let name: String
        let uid: String
        let severity: EventNote.Severity
    }

    fileprivate struct Topic: Hashable {
        let subject: Subject
        let reason: String
    }

    fileprivate struct Key: Hashable {
        let topic: Topic
        let part: String
        /// Empty for combined events.
        let message: String
    }

    /// What an update of an event needs to know.
    private struct Written {
        let metadata: MetaV1.ObjectMeta
        let first: Timestamp?
        let last: Timestamp
        let count: Int
    }

    private struct Messages {
        var texts: Set<String> = []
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

    private var written: [Key: Written] = [:]
    private var messages: [Topic: Messages] = [:]
    private var budgets: [Subject: Budget] = [:]
    /// Nanoseconds since 1970 in the name of the last new event.
    private var lastMoment: UInt64 = 0
    private var cleanedUpAt: Timestamp?

    /// The number of entries in all tables.
    var entryCount: Int { written.count + messages.count + budgets.count }

    /// Returns the event to write for `note`; nil if there were too many about its object.
    mutating func entry(for note: EventNote, component: String, now: Timestamp) -> Entry? {
        cleanUp(now)
        let regarding = note.regarding
        let subject = Subject(
            kind: regarding.kind, namespace: regarding.namespace, name: regarding.name, uid: regarding.uid,
            severity: note.severity)
        guard spend(subject, now) else { return nil }
        let topic = Topic(subject: subject, reason: note.reason)
        let isCombined = combines(note.message, topic, now)
        let key = Key(
            topic: topic, part: isCombined ? "" : regarding.fieldPath, message: isCombined ? "" : note.message)
        var event = event(note, component, now)
        if isCombined { event.message = "(combined from similar events): " + note.message }
        guard let earlier = written[key], now - earlier.last < Self.memory else {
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
        Self.makeRoom(&written)
        written[entry.key] = Written(
            metadata: metadata, first: entry.event.firstTimestamp, last: last, count: entry.event.count)
    }

    mutating func forget(_ entry: Entry) { written[entry.key] = nil }

    /// Most entries are about objects that are gone. Kept until the tables are full, they would let memory grow for days.
    private mutating func cleanUp(_ now: Timestamp) {
        if let cleanedUpAt, (.zero..<Self.cleanUpInterval).contains(now - cleanedUpAt) { return }
        cleanedUpAt = now
        written = written.filter { now - $0.value.last < Self.memory }
        messages = messages.filter { now - $0.value.last <= Self.memory }
        budgets = budgets.filter { $0.value.count(at: now) < Double(Self.burstMax) }
    }

    /// Returns whether another event about an object can be written now.
    private mutating func spend(_ subject: Subject, _ now: Timestamp) -> Bool {
        Self.makeRoom(&budgets)
        var budget = budgets[subject] ?? Budget(count: Double(Self.burstMax), since: now)
        budget = Budget(count: budget.count(at: now), since: now)
        let isEnough = budget.count >= 1
        if isEnough { budget.count -= 1 }
        budgets[subject] = budget
        return isEnough
    }

    /// Records a message. Returns whether its event is combined with others.
    private mutating func combines(_ message: String, _ topic: Topic, _ now: Timestamp) -> Bool {
        Self.makeRoom(&messages)
        var known = messages[topic] ?? Messages(last: now)
        if now - known.last > Self.memory { known.texts = [] }
        known.last = now
        if known.texts.count < Self.messagesMax { known.texts.insert(message) }
        messages[topic] = known
        return known.texts.count >= Self.messagesMax
    }

    private static func makeRoom<Key, Entry>(_ table: inout [Key: Entry]) {
        if table.count >= entriesMax { table.removeAll(keepingCapacity: true) }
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
