public import Store
public import StoreCore

/// Removes events some time after their last write, as Kubernetes does.
///
/// Age is measured in steps, with the store's revision at each step. It depends neither on the clock nor on the times
/// in events. The revisions are in the store, so that counting continues after a change of leader or a restart. A
/// cluster without events writes nothing.
public struct EventExpiry: Sendable {
    /// An event is removed after this number of steps, or one more.
    public static let steps = 12

    private let store: Store
    private let events: KeyRange
    /// The key of the revisions at the last steps, newest first.
    private let marksKey: [UInt8]

    public init(of store: Store, cluster: String = "default") {
        self.store = store
        events = .prefix(KeyLayout(cluster: cluster).prefix + Array("core/events/".utf8))
        marksKey = Array("/event-marks/\(cluster)".utf8)
    }

    /// Returns the revision of the last step of any member; nil if it has left no events.
    func lastStep() throws(StoreError) -> Revision? { try store.modRevision(of: marksKey) }

    /// Removes the events without a write in the last ``steps`` steps, and records a new step.
    ///
    /// - Throws: ``StoreError``. The next step removes the remaining events.
    public func stepPassed() async throws(StoreError) {
        let found = try store.get(marksKey)
        let marks = found.map(Self.marks) ?? []
        let now = store.revision
        let last = marks.count == Self.steps ? marks[Self.steps - 1] : .none
        guard try await remove(upTo: last) else {
            if found != nil { _ = try await store.delete(marksKey) }
            return
        }
        let text = ([now] + marks.prefix(Self.steps - 1)).map { "\($0.number)" }
        _ = try await store.put(marksKey, Array(text.joined(separator: " ").utf8))
    }

    /// Removes the events whose last write was at `revision` or before. Returns whether other events exist.
    private func remove(upTo revision: Revision) async throws(StoreError) -> Bool {
        var (rest, areLeft) = (events, false)
        while true {
            var old: [(key: [UInt8], revision: Revision)] = []
            var last = rest.start
            let page = try store.withRange(rest, limit: Self.eventsAtOnceMax) { key, _, version in
                last = [UInt8](key)
                guard version.modRevision <= revision else { return areLeft = true }
                old.append((last, version.modRevision))
            }
            for event in old {
                // Keeps an event that was written since.
                do throws(StoreError) {
                    _ = try await store.delete(event.key, expecting: event.revision)
                } catch .conflict { continue }
            }
            guard page.visited == Self.eventsAtOnceMax else { return areLeft }
            rest = KeyRange(from: last + [0], to: rest.end)
        }
    }

    private static let eventsAtOnceMax = 1_000

    private static func marks(_ entry: StoredEntry) -> [Revision] {
        String(decoding: entry.value, as: UTF8.self).split(separator: " ").compactMap {
            Int64($0).map { Revision($0) }
        }
    }
}
