import Glibc
import Posix
import Store

/// Writes a snapshot. Its destination gets nothing until all of it has been read back and verified.
package final class SnapshotWriter {
    private enum Destination {
        case file(String, partial: String)
        /// Standard output, a named pipe or a device.
        case stream(FileStream)
    }

    private let destination: Destination
    private let directory: String
    private let output: FileStream
    private var isPublished: Bool = false
    /// Before compression.
    package private(set) var bytes: Int = 0

    /// Small syncs delay the syncs of a log on the same disk less than a large one.
    private static let unsyncedBytesMax: Int = 16 << 20

    package static func isStandardOutput(_ path: String) -> Bool {
        ["-", "/dev/stdout", "/dev/fd/1", "/proc/self/fd/1"].contains(path)
    }

    /// - Parameters:
    ///   - path: The snapshot is compressed if this ends with `.gz`.
    ///   - partial: The file's path until it is complete. What an interrupted attempt has left there is removed.
    package init(to path: String, partial: String? = nil) throws {
        let mode: FileStream.Mode = path.hasSuffix(".gz") ? .compress : .write
        let isStandardOutput = Self.isStandardOutput(path)
        guard isStandardOutput || Files.exists(path) && !Files.isFile(path) else {
            let target = Files.absolute(Files.resolved(path))
            let partial = partial ?? target + ".new"
            if Files.exists(partial) { try Files.remove(partial) }
            destination = .file(target, partial: partial)
            directory = "/" + target.split(separator: "/").dropLast().joined(separator: "/")
            output = try FileStream(
                unsafe open(partial, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0o600), mode, name: path)
            return
        }
        let stream = try FileStream(
            isStandardOutput ? dup(STDOUT_FILENO) : unsafe open(path, O_WRONLY | O_CLOEXEC), mode,
            name: isStandardOutput ? "standard output" : path)
        guard isatty(stream.descriptor) == 0 else {
            throw BackupError("a snapshot is not written to a terminal: name a file, or use a pipe")
        }
        destination = .stream(stream)
        directory = SnapshotFile.temporaryDirectory
        output = try FileStream(temporaryIn: directory, .write)
    }

    deinit {
        if case .file(_, let partial) = destination, !isPublished, isOwn(partial) { unsafe unlink(partial) }
    }

    package func append(_ chunk: [UInt8]) throws(FileError) {
        try output.write(chunk)
        bytes += chunk.count
        if bytes % Self.unsyncedBytesMax < chunk.count { try sync() }
    }

    /// Ends the file, and reads all of it back.
    package func verify() throws -> SnapshotSummary {
        try output.finish()
        try sync()
        do throws(LogProblem) { return try SnapshotSummary(SnapshotFile.open(output.path, scratch: directory)) } catch {
            throw BackupError("the new snapshot cannot be verified: \(error.reason)")
        }
    }

    /// Gives the verified file its name, or sends it to the stream.
    package func publish() throws {
        switch destination {
        case .file(let path, let partial):
            guard isOwn(partial) else { throw BackupError("another process is writing \(path): use another name") }
            guard unsafe rename(partial, path) == 0 else { throw FileError("write", path) }
            isPublished = true
            try PosixDisk().syncDirectory(directory)
        case .stream(let stream):
            let input = try FileStream(reading: output.path)
            while let chunk = try input.read() { try stream.write(chunk) }
            try stream.finish()
        }
    }

    private func sync() throws(FileError) {
        guard case .file(let path, _) = destination else { return }
        guard fdatasync(output.descriptor) == 0 else { throw FileError("write", path) }
    }

    /// Whether the path still names this writer's file.
    private func isOwn(_ path: String) -> Bool {
        var named = stat()
        var own = stat()
        return unsafe stat(path, &named) == 0 && fstat(output.descriptor, &own) == 0 && named.st_ino == own.st_ino
    }
}
