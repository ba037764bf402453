import Glibc
import Posix
import Wire

/// The audit log's file, or standard output. Used by one thread at a time.
package struct AuditLogFile: Sendable {
    private let path: String
    private let rotation: AuditLogRotation
    /// Nil if the file is never replaced, as devices and pipes are not.
    let oldFiles: OldAuditLogs?
    private var file: Int32
    private var fileBytes = 0

    /// Opens the file, and creates it and its directory if they do not exist.
    ///
    /// - Parameter path: `-` for standard output.
    package init(_ path: String, _ rotation: AuditLogRotation, now: @escaping @Sendable () -> Timestamp)
        throws(FileError)
    {
        self.rotation = rotation
        guard path != "-" else {
            (self.path, oldFiles, file) = ("standard output", nil, STDOUT_FILENO)
            return
        }
        self.path = Files.absolute(path)
        let slash = self.path.lastIndex(of: "/") ?? self.path.startIndex
        if slash != self.path.startIndex { try Files.makeDirectory(String(self.path[..<slash])) }
        file = try Self.open(self.path, mode: 0o600)
        var status = stat()
        guard unsafe fstat(file, &status) == 0 else { throw FileError("read", path) }
        let isReplaced = status.st_mode & S_IFMT == S_IFREG && rotation.bytesMax > 0
        oldFiles = isReplaced ? OldAuditLogs(of: self.path, rotation, now: now) : nil
        fileBytes = Int(status.st_size)
        try endTornLine()
    }

    private static func open(_ path: String, mode: mode_t) throws(FileError) -> Int32 {
        let file = unsafe Glibc.open(path, O_RDWR | O_CREAT | O_APPEND | O_CLOEXEC, mode)
        guard file >= 0 else { throw FileError("write", path) }
        return file
    }

    /// Ends the last line, of which a crash may have left a part.
    private mutating func endTornLine() throws(FileError) {
        var last: UInt8 = 0
        guard fileBytes > 0, unsafe pread(file, &last, 1, off_t(fileBytes - 1)) == 1, last != UInt8(ascii: "\n")
        else { return }
        try append([UInt8(ascii: "\n")])
    }

    /// Writes a line, to a new file if it is too long for this one.
    ///
    /// - Returns: Whether there is a new file.
    mutating func write(_ line: [UInt8]) throws(FileError) -> Bool {
        guard let oldFiles, rotation.isDue(fileBytes: fileBytes, lineBytes: line.count) else {
            try append(line)
            return false
        }
        try replace(oldFiles.nextName)
        try append(line)
        return true
    }

    private mutating func append(_ line: [UInt8]) throws(FileError) {
        var written = 0
        while written < line.count {
            let count = unsafe line.withUnsafeBytes {
                unsafe Glibc.write(file, $0.baseAddress.map { unsafe $0 + written }, $0.count - written)
            }
            if count < 0, errno == EINTR { continue }
            guard count > 0 else {
                let error = FileError("write", path)
                // Takes back the part that was written, so that the next line is a line of its own.
                if written > 0, ftruncate(file, off_t(fileBytes)) != 0 { fileBytes += written }
                throw error
            }
            written += count
        }
        fileBytes += written
    }

    /// Renames the file, and begins a new one with the same owner and mode.
    private mutating func replace(_ backup: String) throws(FileError) {
        var status = stat()
        guard unsafe fstat(file, &status) == 0 else { throw FileError("read", path) }
        // Somebody else may have moved it away.
        guard unsafe rename(path, backup) == 0 || errno == ENOENT else { throw FileError("rename", path) }
        let next = try Self.open(path, mode: status.st_mode & 0o777)
        // Not permitted to users who can't give files away. Then the file is their own.
        _ = fchown(next, status.st_uid, status.st_gid)
        Glibc.close(file)
        (file, fileBytes) = (next, 0)
    }

    func close() { if file != STDOUT_FILENO { Glibc.close(file) } }
}
