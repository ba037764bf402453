import Synchronization

/// Names of images. Thousands of nodes report the same long ones, which then use memory only once.
final class ImageNames: Sendable {
    static let shared = ImageNames()
    /// Above this number, all are removed.
    private static let namesMax = 65_536
    /// Longer names are not kept, because an entry outlives the status that listed it.
    private static let nameBytesMax: Int = 512

    private let names = Mutex<Set<String>>([])

    /// Returns a copy of the name that shares its memory with others.
    func unique(_ name: String) -> String {
        guard name.utf8.count <= Self.nameBytesMax else { return name }
        return names.withLock { names in
            if names.count >= Self.namesMax { names = [] }
            return names.insert(name).memberAfterInsert
        }
    }
}
