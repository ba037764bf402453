import HeapModule

/// Tasks that wait for a state of an informer's copy. Each change of the copy looks only at those that it concerns.
struct WaitingTasks: Sendable {
    typealias Continuation = CheckedContinuation<Bool, Never>

    private struct Waiter: Sendable {
        let continuation: Continuation
        let condition: Informer.Condition
        let deadline: Duration?
    }

    private struct Turn: Comparable, Sendable {
        let revision: ResourceVersion
        let id: UInt64
        static func < (a: Turn, b: Turn) -> Bool { a.revision < b.revision }
    }

    private var waiters: [UInt64: Waiter] = [:]
    /// Turns of tasks that have given up remain until their revision arrives.
    private var turns = Heap<Turn>()
    private var byObject: [ObjectKey: Set<UInt64>] = [:]

    var hasDeadlines: Bool { waiters.values.contains { $0.deadline != nil } }

    mutating func add(
        _ id: UInt64, _ continuation: Continuation, for condition: Informer.Condition, until deadline: Duration?
    ) {
        waiters[id] = Waiter(continuation: continuation, condition: condition, deadline: deadline)
        switch condition {
        case .revision(let revision): turns.insert(Turn(revision: revision, id: id))
        case .doomed(let key, _), .gone(let key, _): byObject[key, default: []].insert(id)
        }
    }

    mutating func remove(_ id: UInt64) -> Continuation? {
        guard let waiter = waiters.removeValue(forKey: id) else { return nil }
        switch waiter.condition {
        case .revision: break
        case .doomed(let key, _), .gone(let key, _):
            byObject[key]?.remove(id)
            if byObject[key]?.isEmpty == true { byObject[key] = nil }
        }
        return waiter.continuation
    }

    mutating func remove(expiredAt now: Duration) -> [Continuation] {
        waiters.filter { _, waiter in waiter.deadline.map { $0 <= now } ?? false }.keys.compactMap { remove($0) }
    }

    /// Removes the tasks that waited for a revision up to `revision`.
    mutating func remove(upTo revision: ResourceVersion) -> [Continuation] {
        var removed: [Continuation] = []
        while let first = turns.min, first.revision <= revision {
            turns.removeMin()
            if let continuation = remove(first.id) { removed.append(continuation) }
        }
        return removed
    }

    /// Removes the tasks that waited for the end of objects.
    ///
    /// - Parameter keys: The objects that have changed; nil for all.
    mutating func remove(_ keys: [ObjectKey]?, where isMet: (Informer.Condition) -> Bool) -> [Continuation] {
        guard !byObject.isEmpty else { return [] }
        let ids: [UInt64] = (keys ?? Array(byObject.keys)).flatMap { byObject[$0] ?? [] }
        return ids.filter { waiters[$0].map { isMet($0.condition) } ?? false }.compactMap { remove($0) }
    }
}
