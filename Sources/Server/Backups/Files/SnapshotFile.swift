import FoundationEssentials
import Posix
import Store
import StoreCore

/// Opens snapshots, whether they are compressed or not. Every command that reads one uses this.
package enum SnapshotFile {
    /// Whether a regular file begins like a snapshot.
    package static func isSnapshot(_ path: String) -> Bool {
        // The caller's next attempt to read the file reports an error.
        guard Files.isFile(path), let head = try? FileStream(reading: path).read(upTo: 64) else { return false }
        return BackupHeader.announcedBytes(in: head) != nil
    }

    /// Opens a snapshot, or the data directory of a stopped member. `-` is standard input.
    ///
    /// - Parameter scratch: The directory in which a compressed file or a pipe is expanded.
    package static func open(
        _ path: String, scratch: String = temporaryDirectory
    ) throws(LogProblem) -> OfflineLog {
        guard path == "-" || Files.exists(path) && !Files.isDirectory(path) else { return try OfflineLog.open(path) }
        let input: FileStream
        do throws(FileError) { input = try FileStream(reading: path) } catch {
            throw LogProblem(.unusable, path, "\(error)", remedy: "Run this as the user that owns it")
        }
        if path != "-", Files.isFile(path), !input.isCompressed { return try OfflineLog.openBackup(path) }
        let expanded: FileStream
        do throws(FileError) { expanded = try expand(input, in: scratch) } catch {
            throw LogProblem(.unusable, path, "\(error)", remedy: "Make room for the expanded snapshot")
        }
        guard !input.isDamaged else {
            throw LogProblem(
                .damaged, path, "the compressed data is damaged or cut off", remedy: "Use another snapshot")
        }
        defer { extendLifetime(expanded) }
        return try OfflineLog.openBackup(expanded.path, named: path)
    }

    package static var temporaryDirectory: String {
        let named = ProcessInfo.processInfo.environment["TMPDIR"] ?? ""
        return named.isEmpty ? "/tmp" : named
    }

    /// Stops once the input is longer than its header says, which the snapshot's own checks then report.
    private static func expand(_ input: FileStream, in directory: String) throws(FileError) -> FileStream {
        let output = try FileStream(temporaryIn: directory, .write)
        var bytesLeft = 0
        var isFirst = true
        while bytesLeft >= 0, let chunk = try input.read() {
            if isFirst { bytesLeft = BackupHeader.announcedBytes(in: chunk) ?? 0 }
            isFirst = false
            try output.write(chunk)
            bytesLeft -= chunk.count
        }
        try output.finish()
        return output
    }
}
