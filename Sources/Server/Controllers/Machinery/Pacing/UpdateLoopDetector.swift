import APIClient
import Kubernetes
import Wire

/// Finds the updates that one key makes many times in a row, because something undoes them each time.
struct UpdateLoopDetector: Sendable {
    private struct Entry {
        /// The last update that has changed the object.
        var object: Message
        var since: Duration
        var writtenAt: Duration
        var repetitions: Int = 0
        /// The key's progress at the last repetition.
        var progress: Int?
    }

    private static let repetitionsMin: Int = 10
    /// Most keys write fewer updates, and their objects are not kept.
    private static let freeCount: Int = 8
    private static let entriesMax: Int = 16

    private var count: Int = 0
    private var entries: [ResourceAddress: Entry] = [:]

    /// Nil unless the key loops.
    func since(now: Duration) -> Duration? {
        entries.values.filter { $0.repetitions >= Self.repetitionsMin && now - $0.writtenAt < ReconcileHistory.memory }
            .map(\.since).min()
    }

    /// Records an update that has changed its object. Returns whether it is part of a loop.
    mutating func record(_ object: Message, at address: ResourceAddress, now: Duration, progress: () -> Int) -> Bool {
        count += 1
        guard count > Self.freeCount else { return false }
        guard var entry = entries[address], now - entry.writtenAt < ReconcileHistory.memory else {
            if entries.count >= Self.entriesMax { entries = entries.filter { $0.value.repetitions > 0 } }
            if entries.count < Self.entriesMax { entries[address] = Entry(object: object, since: now, writtenAt: now) }
            return false
        }
        let isRepeated: Bool = Self.isSame(object, entry.object, at: address)
        if isRepeated, case let new = progress(), exchange(&entry.progress, with: new) != new { entry.repetitions = 0 }
        // An update that has the current second in it differs now and then.
        entry.repetitions = min(max(0, entry.repetitions + (isRepeated ? 1 : -1)), 2 * Self.repetitionsMin)
        if entry.repetitions <= 1 { entry.since = now }
        entry.object = object
        entry.writtenAt = now
        entries[address] = entry
        return isRepeated && entry.repetitions >= Self.repetitionsMin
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
