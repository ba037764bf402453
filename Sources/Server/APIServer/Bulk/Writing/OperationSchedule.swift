import DequeModule
import Registry

/// Decides when the operations of one stream are executed and when its client may send more. Has no tasks.
///
/// The operations form stages, and each stage begins when the previous one is finished. A stage is a run of neighbors of
/// one resource, which overlap, or a list that one task executes in turn.
struct OperationSchedule {
    struct Limits: Sendable {
        /// Operations that are executed at a time.
        var runningMax = 256
        /// Operations without a sent response, above which no further batch is read.
        var unansweredMax = 1_024
        /// Bytes of batches without a sent response, above which no further batch is read.
        var unansweredBytesMax = 4 * 1024 * 1024
        /// Fewer neighbors of one resource are executed in turn with those around them, which saves a sync.
        var overlappingMin = 16
        /// Operations that are executed in turn, at which a stage ends.
        var inTurnMax = 128

        init() {}
    }

    /// An operation by the number of its batch in the stream, and its index.
    struct Position: Hashable, Sendable {
        var batch: Int
        var index: Int
    }

    enum Dependence: Sendable {
        /// The name is empty if the server chooses it.
        case object(ObjectKey)
        /// Follows all earlier operations, and precedes all later ones.
        case everything
    }

    enum Action: Equatable {
        case run(Position)
        case runInTurn([Position])
        /// Every operation of the batch is finished.
        case answer(batch: Int)
        /// Read another batch.
        case read
    }

    private struct OpenBatch {
        /// Nil for an operation that is not executed, or that depends on everything.
        let objects: [ObjectKey?]
        let bytes: Int
        var unfinishedCount: Int
    }

    private struct Queued {
        let position: Position
        /// Nil if it depends on everything.
        let object: ObjectKey?
        let beginsStage: Bool
    }

    private let limits: Limits
    /// Is called when a stage begins, since earlier operations can change its result.
    private let overlap: (ObjectKey) -> Overlap
    private var batches: [Int: OpenBatch] = [:]
    /// The operations of later stages.
    private var queue: Deque<Queued> = []
    /// The first object of the current stage; nil if its operations do not overlap.
    private var overlapping: (first: ObjectKey, overlap: Overlap)?
    /// Of the current stage.
    private var unfinishedCount = 0
    /// What its unfinished operations hold, with the operations that wait for it.
    private var waiting: [ObjectKey: Deque<Position>] = [:]
    private var ready: Deque<Position> = []
    private var runningCount = 0
    private var unansweredCount = 0
    private var unansweredBytes = 0
    private var isReading = false

    init(_ limits: Limits = Limits(), overlap: @escaping (ObjectKey) -> Overlap) {
        self.limits = limits
        self.overlap = overlap
    }

    /// Whether all batches have been answered.
    var isEmpty: Bool { batches.isEmpty }

    /// Returns the first actions of a stream.
    mutating func begin() -> [Action] { next() }

    /// Adds a batch that was read.
    ///
    /// - Parameter operations: Nil for one that is not executed.
    mutating func receive(batch: Int, operations: [Dependence?], bytes: Int, waitsForAllBefore: Bool = false)
        -> [Action]
    {
        isReading = false
        let objects: [ObjectKey?] = operations.map { if case .object(let key)? = $0 { key } else { nil } }
        var count: Int = 0
        for index in operations.indices where operations[index] != nil {
            let position = Position(batch: batch, index: index)
            queue.append(
                Queued(position: position, object: objects[index], beginsStage: waitsForAllBefore && count == 0))
            count += 1
        }
        batches[batch] = OpenBatch(objects: objects, bytes: bytes, unfinishedCount: count)
        unansweredCount += operations.count
        unansweredBytes += bytes
        return (count == 0 ? [.answer(batch: batch)] : []) + next()
    }

    mutating func finish(_ position: Position) -> [Action] {
        unfinishedCount -= 1
        if overlapping != nil {
            runningCount -= 1
            if let object = batches[position.batch]?.objects[position.index], let held = held(for: object) {
                if let successor = waiting[held]?.popFirst() { ready.append(successor) } else { waiting[held] = nil }
            }
        }
        batches[position.batch]?.unfinishedCount -= 1
        let isLast = batches[position.batch]?.unfinishedCount == 0
        return (isLast ? [.answer(batch: position.batch)] : []) + next()
    }

    /// Records that the response to a batch was sent.
    mutating func recordAnswer(to batch: Int) -> [Action] {
        guard let answered = batches.removeValue(forKey: batch) else { return [] }
        unansweredCount -= answered.objects.count
        unansweredBytes -= answered.bytes
        return next()
    }

    private mutating func next() -> [Action] {
        var actions: [Action] = []
        if unfinishedCount == 0, let first = beginStage() { actions.append(first) }
        admitNeighbors()
        while runningCount < limits.runningMax, let position = ready.popFirst() {
            runningCount += 1
            actions.append(.run(position))
        }
        if !isReading, unansweredCount < limits.unansweredMax, unansweredBytes < limits.unansweredBytesMax {
            isReading = true
            actions.append(.read)
        }
        return actions
    }

    /// Returns the action of a stage whose operations do not overlap.
    private mutating func beginStage() -> Action? {
        overlapping = nil
        guard let first = queue.first else { return nil }
        guard let object = first.object else {
            unfinishedCount = 1
            return .run(queue.removeFirst().position)
        }
        unfinishedCount = inTurnCount
        guard unfinishedCount > 0 else {
            overlapping = (object, overlap(object))
            return nil
        }
        defer { queue.removeFirst(unfinishedCount) }
        return .runInTurn(queue.prefix(unfinishedCount).map(\.position))
    }

    /// The number of operations before the first run of neighbors that is long, or that the next batch may continue.
    private var inTurnCount: Int {
        var count: Int = 0
        while count < limits.inTurnMax, let object = queue[count].object {
            let candidates = queue[count...].prefix(limits.overlappingMin)
            let run: Int = candidates.prefix { $0.object?.hasResource(of: object) == true }.count
            if run == candidates.count { break }
            count += run
        }
        return count
    }

    private mutating func admitNeighbors() {
        while let first = overlapping?.first, let next = queue.first, let object = next.object,
            object.hasResource(of: first), !next.beginsStage || unfinishedCount == 0
        {
            queue.removeFirst()
            unfinishedCount += 1
            if let held = held(for: object) {
                if waiting[held]?.append(next.position) != nil { continue }
                waiting[held] = []
            }
            ready.append(next.position)
        }
    }

    /// Returns what an operation of the current stage has to itself while it runs.
    private func held(for object: ObjectKey) -> ObjectKey? {
        switch overlapping?.overlap {
        case .differentObjects?: object.name.isEmpty ? nil : object
        case .differentNamespaces?: ObjectKey(group: "", resource: "", namespace: object.namespace, name: "")
        case .never?, nil: overlapping?.first
        }
    }
}

extension ObjectKey {
    fileprivate func hasResource(of other: ObjectKey) -> Bool { resource == other.resource && group == other.group }
}
