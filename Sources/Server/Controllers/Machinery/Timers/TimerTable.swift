import APIClient
import Synchronization

/// The timers that one controller runs for its objects. A timer has a name, and a start on the ``ListeningClock``.
final class TimerTable: Sendable {
    typealias Starts = [String: Duration]

    /// A smaller change of a start is not worth a write.
    private static let precision: Duration = .seconds(1)

    let clock: ListeningClock
    private let entries: Mutex<[ObjectKey: Starts]> = Mutex([:])
    private let changed: @Sendable (ObjectKey) -> Void

    init(_ clock: ListeningClock, changed: @escaping @Sendable (ObjectKey) -> Void) {
        self.clock = clock
        self.changed = changed
    }

    var all: [ObjectKey: Starts] { entries.withLock { $0 } }

    subscript(key: ObjectKey) -> Starts {
        get { entries.withLock { $0.isEmpty ? [:] : $0[key] ?? [:] } }
        set {
            let old: Starts = entries.withLock { entries in
                guard newValue.isEmpty else { return entries.updateValue(newValue, forKey: key) ?? [:] }
                return entries.isEmpty ? [:] : entries.removeValue(forKey: key) ?? [:]
            }
            let isSame: Bool =
                old.count == newValue.count
                && old.allSatisfy { name, start in
                    newValue[name].map { max($0 - start, start - $0) < Self.precision } ?? false
                }
            if !isSame { changed(key) }
        }
    }

    /// Starts those of the timers that do not run yet, and ends the object's others.
    func keep(_ names: [String], of key: ObjectKey) -> Starts {
        let known: Starts = self[key]
        let starts: Starts = Starts(names.map { ($0, known[$0] ?? clock.now) }) { first, _ in first }
        self[key] = starts
        return starts
    }

    /// Adds the timers of an earlier leader.
    func restore(_ starts: Starts, of key: ObjectKey) { entries.withLock { $0[key] = starts } }
}
