/// The most recently changed nodes, oldest first. Caches use it to evaluate only changed nodes.
struct ChangeLog {
    /// Number of changes that are kept. A cache with an older position must evaluate all nodes.
    static let changesMax = 4096

    /// Total number of changes. Used as a position in the log.
    private(set) var position: UInt64 = 0
    private var ring = [Int32](repeating: 0, count: changesMax)

    mutating func append(_ node: Int) {
        ring[Int(position % UInt64(Self.changesMax))] = Int32(node)
        position += 1
    }

    /// Returns the positions of the changes after `start`; nil if the log no longer contains them.
    func positions(since start: UInt64) -> Range<UInt64>? {
        start <= position && position - start <= UInt64(Self.changesMax) ? start..<position : nil
    }

    /// Returns each node that has changed after `start` once; nil if that is not known.
    func nodes(since start: UInt64?) -> [Int]? {
        start.flatMap(positions(since:)).map { Array(Set($0.map { self[$0] })) }
    }

    /// The node that changed. It may have changed again later.
    subscript(position: UInt64) -> Int { Int(ring[Int(position % UInt64(Self.changesMax))]) }
}
