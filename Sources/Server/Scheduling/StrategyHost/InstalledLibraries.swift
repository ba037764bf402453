internal import Glibc
internal import Synchronization

/// The digests of the libraries in a plugin directory. Reads a file again only after it has changed.
public final class InstalledLibraries: Sendable {
    private struct Entry {
        /// The file's inode, size and change time.
        var stamp: [Int]
        var sha256: String
    }

    private let loader: PluginLoader
    private let entries = Mutex<[String: Entry]>([:])

    public init(_ loader: PluginLoader) { self.loader = loader }

    /// The SHA-256 of each strategy's file. A file that the loader would reject counts as missing.
    public func digests() -> [String: String] {
        entries.withLock { entries in
            var current: [String: Entry] = [:]
            for id in loader.available() { current[id] = entry(of: id, known: entries[id]) }
            entries = current
            return current.mapValues(\.sha256)
        }
    }

    private func entry(of id: String, known: Entry?) -> Entry? {
        var status = stat()
        guard unsafe stat(loader.path(of: id), &status) == 0 else { return nil }
        let inode = Int(truncatingIfNeeded: status.st_ino)
        let stamp: [Int] = [inode, status.st_size, status.st_ctim.tv_sec, status.st_ctim.tv_nsec]
        if known?.stamp == stamp { return known }
        do throws(PluginRefusal) {
            let file = try loader.file(of: id)
            return Entry(stamp: stamp, sha256: file.sha256)
        } catch { return nil }
    }
}
