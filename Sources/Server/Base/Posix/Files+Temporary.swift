import FoundationEssentials
import Glibc

extension Files {
    /// TMPDIR, or /tmp.
    package static var temporaryDirectory: String {
        let named = unsafe getenv("TMPDIR").map { unsafe String(cString: $0) } ?? ""
        return absolute(named.isEmpty ? "/tmp" : named)
    }

    /// Removes what control planes have left that were killed: directories of this user whose store no process has
    /// open, and that no process has locked.
    package static func removeAbandonedDirectories(prefix: String, in parent: String = temporaryDirectory) {
        // What cannot be read or removed is left to the next start, or to the system.
        for name in (try? names(in: parent)) ?? [] where name.hasPrefix(prefix) {
            let path = parent + "/" + name
            var status = stat()
            guard unsafe lstat(path, &status) == 0, status.st_mode & S_IFMT == S_IFDIR, status.st_uid == getuid(),
                // A new one has no store yet.
                time(nil) - status.st_mtim.tv_sec > startSecondsMax, !isLocked(path + "/log/lock"), !isLocked(path)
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

    /// Marks a temporary directory as in use until the process ends or restarts.
    package static func lockUntilExit(directory path: String) throws(FileError) {
        let file = unsafe open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC)
        guard file >= 0, flock(file, LOCK_EX) == 0 else { throw FileError("lock", path) }
    }

    /// Creates a directory unless it exists, and checks that this user can create files in it.
    package static func makeWritableDirectory(_ path: String) throws(FileError) {
        try makeDirectory(path)
        guard unsafe access(path, W_OK | X_OK) == 0 else { throw FileError("write to", path) }
    }

    /// Creates a directory that only this user can read.
    package static func makeTemporaryDirectory(
        prefix: String, in parent: String = temporaryDirectory
    ) throws(FileError) -> String {
        let path = parent + "/\(prefix)XXXXXX"
        var template = Array(path.utf8CString)
        guard unsafe mkdtemp(&template) != nil else { throw FileError("make", path) }
        return String(decoding: template.dropLast().map { UInt8(bitPattern: $0) }, as: UTF8.self)
    }

    package static func removeDirectory(_ path: String) throws {
        try FileManager.default.removeItem(atPath: path)
    }
}
