import HeapModule

/// Tasks that wait for a state of an informer's copy. Each change of the copy looks only at those that it concerns.
struct WaitingTasks: Sendable {
    typealias Continuation = CheckedContinuation<Void, Never>

    /// The end of the object with a uid.
    struct End: Sendable {
        let uid: String
        /// Whether the object must be gone. Otherwise a deletion timestamp is enough.
        let isRemoval: Bool
    }

    private struct Turn: Comparable, Sendable {
        let revision: ResourceVersion
        let id: UInt64
        static func < (a: Turn, b: Turn) -> Bool { a.revision < b.revision }
    }

    private var continuations: [UInt64: Continuation] = [:]
    /// Turns of cancelled tasks remain until their revision arrives.
    private var turns = Heap<Turn>()
    private var byObject: [ObjectKey: [UInt64: End]] = [:]

    /// Adds a task that waits for a revision.
    mutating func add(_ id: UInt64, _ continuation: Continuation, for revision: ResourceVersion) {
        continuations[id] = continuation
        turns.insert(Turn(revision: revision, id: id))
    }

    /// Adds a task that waits for the end of an object.
    mutating func add(_ id: UInt64, _ continuation: Continuation, for key: ObjectKey, _ end: End) {
        continuations[id] = continuation
        byObject[key, default: [:]][id] = end
    }

    mutating func remove(_ id: UInt64) -> Continuation? { continuations.removeValue(forKey: id) }

    /// Removes the tasks that waited for a revision up to `revision`.
    mutating func remove(upTo revision: ResourceVersion) -> [Continuation] {
        var removed: [Continuation] = []
        while let first = turns.min, first.revision <= revision {
            turns.removeMin()
            if let continuation = continuations.removeValue(forKey: first.id) { removed.append(continuation) }
        }
        return removed
    }

    /// Removes the tasks that waited for the end of objects.
    ///
    /// - Parameter keys: The objects that have changed; nil for all.
    mutating func remove(
        _ keys: [ObjectKey]?, where isEnded: (ObjectKey, End) -> Bool
    ) -> [Continuation] {
        guard !byObject.isEmpty else { return [] }
        var removed: [Continuation] = []
        for key in keys ?? Array(byObject.keys) {
            guard let waiting = byObject[key] else { continue }
            let rest = waiting.filter { id, end in
                guard let continuation = continuations[id] else { return false }
                guard isEnded(key, end) else { return true }
                continuations[id] = nil
                removed.append(continuation)
                return false
            }
            byObject[key] = rest.isEmpty ? nil : rest
        }
        return removed
    }
}
