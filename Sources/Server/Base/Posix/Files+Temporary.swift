import FoundationEssentials
import Glibc

extension Files {
    private static var temporaryDirectory: String {
        let named = unsafe getenv("TMPDIR").map { unsafe String(cString: $0) } ?? ""
        return absolute(named.isEmpty ? "/tmp" : named)
    }

    /// Removes what control planes have left that were killed: directories of this user whose store no process has
    /// open.
    package static func removeAbandonedDirectories(prefix: String) {
        let parent = temporaryDirectory
        // What cannot be read or removed is left to the next start, or to the system.
        for name in (try? names(in: parent)) ?? [] where name.hasPrefix(prefix) {
            let path = parent + "/" + name
            var status = stat()
            guard unsafe lstat(path, &status) == 0, status.st_mode & S_IFMT == S_IFDIR, status.st_uid == getuid(),
                // A new one has no store yet.
                time(nil) - status.st_mtim.tv_sec > startSecondsMax, !isLocked(path + "/log/lock")
            else { continue }
            try? removeDirectory(path)
        }
    }

    private static let startSecondsMax = 60

    private static func isLocked(_ path: String) -> Bool {
        let file = unsafe open(path, O_RDONLY | O_CLOEXEC)
        guard file >= 0 else { return false }
        defer { close(file) }
        return flock(file, LOCK_EX | LOCK_NB) != 0
    }

    /// Creates a directory in TMPDIR, or in /tmp, that only this user can read.
    package static func makeTemporaryDirectory(prefix: String) throws(FileError) -> String {
        let path = temporaryDirectory + "/\(prefix)XXXXXX"
        var template = Array(path.utf8CString)
        guard unsafe mkdtemp(&template) != nil else { throw FileError("make", path) }
        return String(decoding: template.dropLast().map { UInt8(bitPattern: $0) }, as: UTF8.self)
    }

    package static func removeDirectory(_ path: String) throws {
        try FileManager.default.removeItem(atPath: path)
    }
}
