internal import Wire

/// Values that can be computed again, up to a limit in bytes. Has no lock.
///
/// A full cache evicts single entries: about the oldest first, but not one that was read since it was last considered.
public struct BoundedCache<Key: Hashable & Sendable, Value> {
    @usableFromInline
    struct Entry {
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
    /// - Parameters:
    ///   - bytes: The memory that key and value refer to.
    ///   - evicted: Gets each value that is evicted to make room.
    public mutating func insert(_ value: Value, for key: Key, bytes: Int, evicted: (Value) -> Void = { _ in }) {
        insertionCount += 1
        remove(key)
        let size = bytes + Self.overheadBytes
        guard size <= bytesMax / 8, Budget.spend() else { return }
        while byteCount + size > bytesMax { evicted(evictOne()) }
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

    /// - Complexity: O(*n*) in entries.
    public mutating func removeAll(where isObsolete: (Value) -> Bool) {
        for position in entries.indices.reversed() where isObsolete(entries[position].value) {
            remove(entries[position].key)
        }
    }

    /// Removes the entries that were not read since their insertion, or since the last call.
    ///
    /// - Complexity: O(*n*) in entries.
    public mutating func removeUnused() {
        for position in entries.indices.reversed() {
            if entries[position].isUsed { entries[position].isUsed = false } else { remove(entries[position].key) }
        }
    }

    private mutating func evictOne() -> Value {
        while true {
            if hand >= entries.count { hand = 0 }
            // The hand also passes the newest entry, which takes the position of an evicted one.
            defer { hand += 1 }
            guard entries[hand].isUsed else {
                let entry = entries[hand]
                remove(entry.key)
                return entry.value
            }
            entries[hand].isUsed = false
        }
    }
}

extension BoundedCache: Sendable where Value: Sendable {}
extension BoundedCache.Entry: Sendable where Value: Sendable {}
