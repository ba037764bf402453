import CommandSupport
import Glibc
import Posix

/// Writes the result of a command; `-` is standard output.
enum OutputFile {
    /// Only its owner can read the file, since any object may hold credentials.
    static func write(_ bytes: [UInt8], to path: String) throws {
        if path == "-" { return try writeAll(bytes, to: STDOUT_FILENO, "standard output") }
        // The string outlives the call.
        let descriptor = unsafe open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0o600)
        guard descriptor >= 0 else { throw cannotWrite(path) }
        let closing = Result {
            if try makePrivate(descriptor, path), ftruncate(descriptor, 0) != 0 { throw cannotWrite(path) }
            try writeAll(bytes, to: descriptor, path)
        }
        // A full disk may be reported only by close(2).
        guard close(descriptor) == 0 else { throw cannotWrite(path) }
        try closing.get()
    }

    /// Removes the permissions of other users. Returns false for a pipe or a device, which is left as it is.
    @discardableResult
    static func makePrivate(_ descriptor: Int32, _ name: String) throws -> Bool {
        var status = stat()
        guard unsafe fstat(descriptor, &status) == 0 else { throw cannotWrite(name) }
        guard status.st_mode & S_IFMT == S_IFREG else { return false }
        guard status.st_mode & 0o077 == 0 || fchmod(descriptor, status.st_mode & 0o700) == 0 else {
            let reason: String = FileError("change", name).reason
            throw CommandError(.cannotCreate, "cannot make \(name) private (\(reason)): use a new file or a pipe")
        }
        return true
    }

    private static func writeAll(_ bytes: [UInt8], to descriptor: Int32, _ name: String) throws {
        do { try Files.append(bytes, to: descriptor, name) } catch { throw failure(error) }
    }

    private static func cannotWrite(_ name: String) -> CommandError { failure(FileError("write", name)) }

    private static func failure(_ error: FileError) -> CommandError {
        CommandError(.cannotCreate, "cannot write \(error.path): \(error.reason)")
    }
}
