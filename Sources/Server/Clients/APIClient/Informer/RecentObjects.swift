/// Chooses the objects of a cache whose decoded form stays in memory: those that changed last, since they are read
/// and changed again soon.
struct RecentObjects: Sendable {
    /// Encoded size of all chosen objects, in bytes. Their decoded form takes about ten times as much memory.
    static let bytesMax = 1 << 20

    /// Sizes of the objects that changed since the last exchange of generations, by slot.
    private var newer: [Int32: Int] = [:]
    private var newerBytes = 0
    /// Objects of the generation before.
    private var older: Set<Int32> = []

    /// Records a change of an object. Returns the slots of objects that are no longer recent.
    mutating func record(_ slot: Int32, bytes: Int) -> Set<Int32> {
        newerBytes += bytes - (newer.updateValue(bytes, forKey: slot) ?? 0)
        guard newerBytes > Self.bytesMax / 2 else { return [] }
        let outdated = older.subtracting(newer.keys)
        older = Set(newer.keys)
        (newer, newerBytes) = ([:], 0)
        return outdated
    }
}
