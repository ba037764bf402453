import Glibc
import Posix

/// Lets the service's user open a store that root has restored or repaired.
package enum DataOwner {
    private static let parts: [String] = ["log", "pki", "served.json"]

    /// Gives root's files in a data directory to the directory's owner. Prints a remedy if that fails.
    package static func adopt(_ dataDirectory: String) {
        var owner = stat()
        guard geteuid() == 0, unsafe stat(dataDirectory, &owner) == 0, owner.st_uid != 0 else { return }
        do throws(FileError) {
            for part in parts { try give("\(dataDirectory)/\(part)", in: AT_FDCWD, to: owner) }
        } catch {
            LogOutput.writeLine("\(error). Run: chown -R \(owner.st_uid):\(owner.st_gid) \(dataDirectory)")
        }
    }

    /// Follows no link, since the owner could point one at any file of root's.
    private static func give(_ name: String, in directory: Int32, to owner: stat) throws(FileError) {
        let file = unsafe openat(directory, name, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC)
        if file < 0, errno == ENOENT || errno == ELOOP { return }
        guard file >= 0 else { throw FileError("open", name) }
        defer { close(file) }
        var status = stat()
        guard unsafe fstat(file, &status) == 0 else { throw FileError("read", name) }
        if status.st_mode & S_IFMT == S_IFDIR {
            for entry in try Files.names(in: "/proc/self/fd/\(file)") { try give(entry, in: file, to: owner) }
        } else if status.st_mode & S_IFMT != S_IFREG || status.st_nlink > 1 {
            return
        }
        guard status.st_uid != 0 || fchown(file, owner.st_uid, owner.st_gid) == 0 else {
            throw FileError("change the owner of", name)
        }
    }
}
