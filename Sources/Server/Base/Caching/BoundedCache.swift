internal import Wire

/// Values that can be computed again, up to a limit in bytes. Has no lock.
///
/// A full cache evicts single entries: about the oldest first, but not one that was read since it was last considered.
public struct BoundedCache<Key: Hashable & Sendable, Value: Sendable>: Sendable {
    @usableFromInline
    struct Entry: Sendable {
        let key: Key
        @usableFromInline let value: Value
        let byteCount: Int
        @usableFromInline var isUsed: Bool = false
    }

    public let bytesMax: Int
    /// The size of all entries, with the cache's own memory for them.
    public private(set) var byteCount: Int = 0
    /// How often a value was computed and offered to ``insert(_:for:bytes:)``.
    public private(set) var insertionCount: Int = 0
    @usableFromInline var entries: [Entry] = []
    @usableFromInline var positions: [Key: Int] = [:]
    /// The position of the next entry to consider for eviction.
    private var hand: Int = 0

    /// Both tables may be half empty.
    private static var overheadBytes: Int { 2 * (MemoryLayout<Entry>.stride + MemoryLayout<(Key, Int)>.stride) }

    public init(bytesMax: Int) { self.bytesMax = bytesMax }

    public var count: Int { entries.count }

    /// Returns a value, and protects it from the next eviction.
    @inlinable
    public mutating func value(for key: Key) -> Value? {
        guard let position = positions[key] else { return nil }
        entries[position].isUsed = true
        return entries[position].value
    }

    /// Returns a value without protecting it.
    public func peek(_ key: Key) -> Value? { positions[key].map { entries[$0].value } }

    /// Replaces the key's value. Stores nothing if the entry is larger than an eighth of the cache, or if the current
    /// ``Budget`` is exhausted, since the value may then be incomplete.
    ///
    /// - Parameter bytes: The memory that key and value refer to.
    public mutating func insert(_ value: Value, for key: Key, bytes: Int) {
        insertionCount += 1
        remove(key)
        let size = bytes + Self.overheadBytes
        guard size <= bytesMax / 8, Budget.spend() else { return }
        while byteCount + size > bytesMax { evictOne() }
        positions[key] = entries.count
        entries.append(Entry(key: key, value: value, byteCount: size))
        byteCount += size
    }

    public mutating func remove(_ key: Key) {
        guard let position = positions.removeValue(forKey: key) else { return }
        byteCount -= entries[position].byteCount
        let last = entries.removeLast()
        guard position < entries.count else { return }
        entries[position] = last
        positions[last.key] = position
    }

    private mutating func evictOne() {
        while true {
            if hand >= entries.count { hand = 0 }
            // The hand also passes the newest entry, which takes the position of an evicted one.
            defer { hand += 1 }
            guard entries[hand].isUsed else { return remove(entries[hand].key) }
            entries[hand].isUsed = false
        }
    }
}
