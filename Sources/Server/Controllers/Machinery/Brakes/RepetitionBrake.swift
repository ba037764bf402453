import APIClient
import Kubernetes
import Wire

/// Delays an update that the work on one key has made many times in a row, because something undoes it each time. Any
/// other update of the object passes at once.
struct RepetitionBrake: Sendable {
    private struct Entry {
        /// The last update that has changed the object.
        var object: Message
        var repetitions: Int = 0
        var since: Duration
        var writtenAt: Duration

        var pause: Duration {
            let excess: Int = repetitions - RepetitionBrake.repetitionsMax
            return excess < 0 ? .zero : min(.milliseconds(250) * (1 << min(excess, 8)), Retry.pauseMax)
        }
    }

    private static let repetitionsMax: Int = 10
    /// Most keys write fewer updates, and their objects are not kept.
    private static let freeCount: Int = 8
    private static let entriesMax: Int = 16

    private var count: Int = 0
    private var entries: [ResourceAddress: Entry] = [:]

    /// Since when an update has been repeated; nil unless one is delayed at the moment.
    func engagedAt(now: Duration) -> Duration? {
        entries.values.filter { $0.pause > .zero && now - $0.writtenAt < Retry.pauseMax * 2 }.map(\.since).min()
    }

    /// Returns how long an update must wait; nil if it need not.
    func hold(_ object: Message, at address: ResourceAddress, now: Duration) -> Duration? {
        guard let entry = entries[address], entry.writtenAt + entry.pause > now,
            Self.isSame(object, entry.object, at: address)
        else { return nil }
        return entry.writtenAt + entry.pause - now
    }

    /// Records an update that has changed its object. Returns whether its repetition will be delayed.
    mutating func record(_ object: Message, at address: ResourceAddress, now: Duration) -> Bool {
        count += 1
        guard count > Self.freeCount else { return false }
        guard var entry = entries[address], now - entry.writtenAt < Retry.pauseMax * 2 else {
            if entries.count >= Self.entriesMax { entries = entries.filter { $0.value.repetitions > 0 } }
            if entries.count < Self.entriesMax { entries[address] = Entry(object: object, since: now, writtenAt: now) }
            return false
        }
        let isRepeated: Bool = Self.isSame(object, entry.object, at: address)
        // An update that has the current second in it differs now and then.
        entry.repetitions =
            isRepeated ? min(entry.repetitions + 1, 2 * Self.repetitionsMax) : max(0, entry.repetitions - 1)
        if entry.repetitions == 0 { entry.since = now }
        entry.object = object
        entry.writtenAt = now
        entries[address] = entry
        return isRepeated && entry.pause > .zero
    }

    /// Ignores annotations and the status, since an update carries along what others have written there.
    private static func isSame(_ a: Message, _ b: Message, at address: ResourceAddress) -> Bool {
        if address.subresource == "status" { return a.hasSame("status", as: b) }
        var ignored: FieldNumbers = FieldNumbers()
        for name in ["metadata", "status"] { if let field = a.type.field(name) { ignored.insert(field.number) } }
        return ObjectFields.labels.union(.ownerReferences).isSame(in: a, b)
            && a.objectMeta.finalizers == b.objectMeta.finalizers && a.equals(b, except: ignored)
    }
}
