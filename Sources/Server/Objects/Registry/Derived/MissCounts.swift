import Authentication
import Synchronization
import Wire

/// Spares a writer most lookups in a cache while its objects are not alike.
final class MissCounts: Sendable {
    /// A user that creates objects of one kind in one namespace. Some share a count.
    struct Writer {
        fileprivate let index: Int

        init(of operation: Operation) {
            var hasher: Hasher = Hasher()
            hasher.combine(operation.type)
            hasher.combine(operation.namespace)
            hasher.combine(operation.caller.name)
            index = hasher.finalize() & (MissCounts.writersMax - 1)
        }
    }

    private static let writersMax: Int = 256
    /// After so many misses in a row, only one write of ``period`` is looked up, until one is found.
    private static let missesMax: Int = 512
    /// A prime, so that the lookups reach all objects of a repeated sequence.
    private static let period: Int = 17

    private let counts: Mutex<[Int]> = Mutex(Array(repeating: 0, count: writersMax))

    /// Counts a write as a miss, and returns whether to look it up.
    func beginLookup(for writer: Writer) -> Bool {
        let count: Int = counts.withLock { counts in
            counts[writer.index] += 1
            return counts[writer.index]
        }
        return count <= Self.missesMax || count.isMultiple(of: Self.period)
    }

    func recordHit(for writer: Writer) { counts.withLock { $0[writer.index] = 0 } }
}
