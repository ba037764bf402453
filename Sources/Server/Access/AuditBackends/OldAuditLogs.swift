import Posix
import Wire

/// The files that the audit log had before its present one.
struct OldAuditLogs: Sendable {
    private let directory: String
    private let name: String
    private let rotation: AuditLogRotation
    private let now: @Sendable () -> Timestamp

    /// - Parameter path: The absolute path of the present file.
    init(of path: String, _ rotation: AuditLogRotation, now: @escaping @Sendable () -> Timestamp) {
        let slash = path.lastIndex(of: "/") ?? path.startIndex
        (directory, name) = (String(path[...slash]), String(path[slash...].dropFirst()))
        (self.rotation, self.now) = (rotation, now)
    }

    /// The path for the present file when the next one begins.
    var nextName: String {
        var time = now()
        while Files.exists(directory + AuditLogRotation.backup(of: name, at: time)) {
            time = Timestamp(seconds: time.seconds + 1, nanoseconds: time.nanoseconds)
        }
        return directory + AuditLogRotation.backup(of: name, at: time)
    }

    /// Removes the files that are too old or too many, and compresses others if that is wanted.
    func tidy() throws(FileError) {
        for old in rotation.expired(try Files.names(in: directory), of: name, at: now()) {
            try Files.remove(directory + old)
        }
        for old in rotation.uncompressed(try Files.names(in: directory), of: name) {
            try Files.compress(directory + old)
        }
    }
}
