import Glibc
import Posix
import Transport

extension Files {
    /// Replaces a file by one that is compressed with gzip and has `.gz` behind its name. Owner and mode stay.
    static func compress(_ path: String) throws(FileError) {
        let source = unsafe open(path, O_RDONLY | O_CLOEXEC)
        guard source >= 0 else { throw FileError("read", path) }
        defer { close(source) }
        var status = stat()
        guard unsafe fstat(source, &status) == 0 else { throw FileError("read", path) }
        // A crash may have left a part.
        let compressed = path + ".gz"
        let target = unsafe open(compressed, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, status.st_mode & 0o777)
        guard target >= 0 else { throw FileError("write", compressed) }
        defer { close(target) }
        // Not permitted to users who can't give files away. Then the file is their own.
        _ = fchown(target, status.st_uid, status.st_gid)
        let isDone: Bool
        do throws(FileError) {
            isDone = try GzippedMessage.compress(
                from: { () throws(FileError) in try piece(of: source, path) },
                to: { (bytes) throws(FileError) in try append(bytes, to: target, compressed) })
            if isDone, fsync(target) != 0 { throw FileError("write", compressed) }
        } catch {
            unsafe unlink(compressed)
            throw error
        }
        try remove(isDone ? path : compressed)
    }
}
