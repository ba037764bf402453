import Caching
import Synchronization

/// Names of images. Thousands of nodes report the same long ones, which then use memory only once.
final class ImageNames: Sendable {
    static let shared = ImageNames()

    private let names: Mutex<BoundedCache<String, String>> = Mutex(BoundedCache(bytesMax: 16 << 20))

    /// Returns a copy of the name that shares its memory with others.
    func unique(_ name: String) -> String {
        names.withLock { names in
            if let known = names.value(for: name) { return known }
            names.insert(name, for: name, bytes: name.utf8.count + 32)
            return name
        }
    }
}
