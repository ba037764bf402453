import DequeModule
import Registry

/// Decides when the operations of one stream are executed and when its client may send more. Has no tasks.
struct OperationSchedule {
    struct Limits: Sendable {
        /// Operations that are executed at a time.
        var runningMax = 256
        /// Operations without a sent response, above which no further batch is read.
        var unansweredMax = 1_024
        /// Bytes of batches without a sent response, above which no further batch is read.
        var unansweredBytesMax = 4 * 1024 * 1024

        init() {}
    }

    /// An operation by the number of its batch in the stream, and its index.
    struct Position: Hashable, Sendable {
        var batch: Int
        var index: Int
    }

    /// What an operation waits for.
    struct Dependence: Sendable {
        /// Nil if the server chooses the object's name.
        let key: ObjectKey?
        let place: OrderPlace

        init(_ key: ObjectKey?, _ place: OrderPlace) { (self.key, self.place) = (key, place) }
    }

    enum Action: Equatable {
        case run(Position)
        /// Every operation of the batch is finished.
        case answer(batch: Int)
        /// Read another batch.
        case read
    }

    private struct OpenBatch {
        let keys: [ObjectKey?]
        let places: [OrderPlace?]
        let isAtomic: Bool
        let operationCount: Int
        let bytes: Int
        var unfinishedCount: Int

        /// The objects of what is executed at this index: an atomic batch is executed as a whole, at index 0.
        func keys(at index: Int) -> ArraySlice<ObjectKey?> { isAtomic ? keys[...] : keys[index...index] }

        func places(at index: Int) -> ArraySlice<OrderPlace?> { isAtomic ? places[...] : places[index...index] }
    }

    private let limits: Limits
    private var batches: [Int: OpenBatch] = [:]
    /// The objects of unfinished operations, with the operations that wait for them.
    private var waiting: [ObjectKey: Deque<Position>] = [:]
    private var order = PrerequisiteOrder()
    /// Of operations that wait for several objects or stages of ``order``, how many these are.
    private var awaitedCounts: [Position: Int] = [:]
    private var ready: Deque<Position> = []
    private var runningCount = 0
    private var unansweredCount = 0
    private var unansweredBytes = 0
    private var unfinishedCount = 0
    /// A batch that waits for all earlier ones. No other batch is read until it begins.
    private var heldBatch: Int?
    private var isReading = false

    init(_ limits: Limits = Limits()) { self.limits = limits }

    /// Whether all batches have been answered.
    var isEmpty: Bool { batches.isEmpty }

    /// Returns the first actions of a stream.
    mutating func begin() -> [Action] { next() }

    /// Adds a batch that was read.
    ///
    /// - Parameters:
    ///   - operations: Nil for one that is not executed.
    ///   - isAtomic: Whether the operations are executed together, as the one with index 0.
    mutating func receive(
        batch: Int, operations: [Dependence?], bytes: Int, waitsForAllBefore: Bool = false, isAtomic: Bool = false
    ) -> [Action] {
        isReading = false
        var (keys, places): ([ObjectKey?], [OrderPlace?]) = (operations.map { $0?.key }, operations.map { $0?.place })
        if isAtomic {
            var seen: Set<ObjectKey?> = []
            keys = keys.filter { seen.insert($0).inserted }
            places = places.contains { $0?.isPrerequisite == true } ? [.alone] : Array(Set(places))
        }
        batches[batch] = OpenBatch(
            keys: keys, places: places, isAtomic: isAtomic, operationCount: operations.count, bytes: bytes,
            unfinishedCount: isAtomic ? 1 : operations.count)
        unansweredCount += operations.count
        unansweredBytes += bytes
        guard !operations.isEmpty else { return [.answer(batch: batch)] + next() }
        if waitsForAllBefore, unfinishedCount > 0 { heldBatch = batch } else { admit(batch) }
        return next()
    }

    mutating func finish(_ position: Position) -> [Action] {
        runningCount -= 1
        unfinishedCount -= 1
        for case let key? in batches[position.batch]?.keys(at: position.index) ?? [] { release(key) }
        for case let place? in batches[position.batch]?.places(at: position.index) ?? [] {
            for successor in order.finish(at: place) { release(Position(number: successor)) }
        }
        return finishInBatch(position)
    }

    private mutating func release(_ key: ObjectKey) {
        guard let successor = waiting[key]?.popFirst() else {
            waiting[key] = nil
            return
        }
        release(successor)
    }

    private mutating func release(_ successor: Position) {
        if let count = awaitedCounts.removeValue(forKey: successor), count > 1 {
            awaitedCounts[successor] = count - 1
        } else {
            ready.append(successor)
        }
    }

    private mutating func finishInBatch(_ position: Position) -> [Action] {
        batches[position.batch]?.unfinishedCount -= 1
        if unfinishedCount == 0, let held = heldBatch {
            heldBatch = nil
            admit(held)
        }
        let isLast = batches[position.batch]?.unfinishedCount == 0
        return (isLast ? [.answer(batch: position.batch)] : []) + next()
    }

    /// Records that the response to a batch was sent.
    mutating func recordAnswer(to batch: Int) -> [Action] {
        guard let answered = batches.removeValue(forKey: batch) else { return [] }
        unansweredCount -= answered.operationCount
        unansweredBytes -= answered.bytes
        return next()
    }

    private mutating func admit(_ batch: Int) {
        guard let open = batches[batch] else { return }
        unfinishedCount += open.unfinishedCount
        for index in 0..<open.unfinishedCount {
            let position = Position(batch: batch, index: index)
            var awaited = 0
            for case let key? in open.keys(at: index) {
                if waiting[key]?.append(position) == nil { waiting[key] = [] } else { awaited += 1 }
            }
            for case var place? in open.places(at: index) {
                if awaited > 0 { place.mayGoAhead = false }
                awaited += order.add(position.number, at: place)
            }
            if awaited == 0 { ready.append(position) }
            if awaited > 1 { awaitedCounts[position] = awaited }
        }
    }

    private mutating func next() -> [Action] {
        var actions: [Action] = []
        while runningCount < limits.runningMax, let position = ready.popFirst() {
            runningCount += 1
            actions.append(.run(position))
        }
        if !isReading, heldBatch == nil, unansweredCount < limits.unansweredMax,
            unansweredBytes < limits.unansweredBytesMax
        {
            isReading = true
            actions.append(.read)
        }
        return actions
    }
}

extension OperationSchedule.Position {
    fileprivate var number: Int { batch * BulkService.batchOperationsMax + index }

    fileprivate init(number: Int) {
        (batch, index) = number.quotientAndRemainder(dividingBy: BulkService.batchOperationsMax)
    }
}
