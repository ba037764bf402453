/// The pods that are ready to be scheduled. The highest priority comes first, and within it namespaces take turns.
///
/// Only the first pod of each namespace and priority competes with others. Each operation is O(log *n*).
struct ActivePods {
    /// Order: highest priority, then earliest turn, then longest time in the queue, then oldest pod.
    struct Key: Comparable {
        let priority: Int32
        /// The number of pods that had been taken when the namespace began to wait for this turn.
        fileprivate var turn: UInt64 = 0
        private let queuedAt: Duration
        private let createdAtSeconds: Int64
        private let number: UInt64

        fileprivate init(_ entry: PodEntry) {
            priority = entry.description.priority
            queuedAt = entry.queuedAt
            createdAtSeconds = entry.description.createdAtSeconds
            number = entry.number
        }

        static func < (one: Key, other: Key) -> Bool {
            (other.priority, one.turn, one.queuedAt, one.createdAtSeconds, one.number)
                < (one.priority, other.turn, other.queuedAt, other.createdAtSeconds, other.number)
        }
    }

    fileprivate struct LaneID: Hashable {
        let priority: Int32
        let namespace: String
    }

    /// The pods of one namespace and priority.
    final class Lane {
        fileprivate let id: LaneID
        fileprivate var turn: UInt64
        fileprivate var head: PodEntry
        fileprivate var tail: EntryHeap<Key> = EntryHeap()

        fileprivate init(_ id: LaneID, turn: UInt64, head: PodEntry) {
            self.id = id
            self.turn = turn
            self.head = head
        }
    }

    /// False to treat the pods that are added from now on as those of one namespace.
    var takesTurns: Bool = true
    private(set) var count: Int = 0
    /// The head of each lane, and the pods that were put back.
    private var heads: EntryHeap<Key> = EntryHeap()
    private var lanes: [LaneID: Lane] = [:]
    private var takenCount: UInt64 = 0

    var first: (key: Key, entry: PodEntry)? { heads.first }

    mutating func insert(_ entry: PodEntry) {
        count += 1
        let key = Key(entry)
        let id = LaneID(priority: key.priority, namespace: takesTurns ? entry.description.name.namespace : "")
        guard let lane = lanes[id] else {
            let lane = Lane(id, turn: takenCount, head: entry)
            lanes[id] = lane
            entry.lane = lane
            return promote(entry, in: lane)
        }
        entry.lane = lane
        guard key < Key(lane.head) else { return lane.tail.insert(entry, key) }
        heads.remove(lane.head)
        lane.tail.insert(lane.head, Key(lane.head))
        promote(entry, in: lane)
    }

    /// Returns a pod that was taken to the place that `key` had.
    mutating func putBack(_ entry: PodEntry, at key: Key) {
        count += 1
        heads.insert(entry, key)
    }

    /// Takes the next pod, which ends the turn of its namespace.
    @discardableResult
    mutating func popFirst() -> PodEntry? {
        guard let entry = heads.first?.entry else { return nil }
        takenCount += 1
        entry.lane?.turn = takenCount
        remove(entry)
        return entry
    }

    mutating func remove(_ entry: PodEntry) {
        count -= 1
        guard let lane = entry.lane else { return heads.remove(entry) }
        entry.lane = nil
        guard lane.head === entry else { return lane.tail.remove(entry) }
        heads.remove(entry)
        if let next = lane.tail.popFirst() { promote(next, in: lane) } else { lanes[lane.id] = nil }
    }

    private mutating func promote(_ entry: PodEntry, in lane: Lane) {
        lane.head = entry
        var key = Key(entry)
        key.turn = lane.turn
        heads.insert(entry, key)
    }
}
