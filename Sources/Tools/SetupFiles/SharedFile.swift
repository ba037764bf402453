import Glibc
import Posix

/// A text file of the user in which setup has some lines. No other code of setup edits such a file.
package struct SharedFile: Sendable {
    private static let newline: UInt8 = UInt8(ascii: "\n")

    let path: String
    let isOwn: @Sendable (_ line: String) -> Bool

    package init(_ path: String, isOwn: @escaping @Sendable (_ line: String) -> Bool) {
        self.path = path
        self.isOwn = isOwn
    }

    /// Replaces setup's lines, and keeps every other byte.
    ///
    /// Writes in place, which keeps the mode, the owner, links and a mount of the file. A kill leaves at most some empty
    /// lines at its end.
    package func setOwnLines(_ lines: [String]) throws {
        guard !lines.isEmpty || Files.exists(path) else { return }
        let old: [UInt8] = try read()
        let new: [UInt8] = replacing(in: old, with: lines)
        guard new != old else { return }
        let file: Int32 = try openForWriting()
        defer { close(file) }
        // A full disk fails here, before any line has moved.
        do { try write(Self.padding(new.count - old.count), to: file, at: old.count) } catch {
            try truncate(file, to: old.count)
            throw error
        }
        let same: Int = zip(old, new).prefix(while: { $0.0 == $0.1 }).count
        try write(Array(new[same...]) + Self.padding(old.count - new.count), to: file, at: same)
        try truncate(file, to: new.count)
    }

    /// Throws if the file has no line of setup, and cannot get one.
    package func check() throws {
        let old: [UInt8] = try read()
        if replacing(in: old, with: []) == old { close(try openForWriting()) }
    }

    /// New lines precede a last line that has no newline, so that their removal restores the file.
    private func replacing(in old: [UInt8], with lines: [String]) -> [UInt8] {
        let all: [ArraySlice<UInt8>] = old.split(separator: Self.newline, omittingEmptySubsequences: false)
        var kept: [ArraySlice<UInt8>] = []
        var place: Int?
        for (index, line) in all.enumerated() {
            guard isOwn(String(decoding: line, as: UTF8.self)) else {
                kept.append(line)
                continue
            }
            place = place ?? kept.count
            if index == all.count - 1 { kept.append([]) }
        }
        kept.insert(contentsOf: lines.map { ArraySlice($0.utf8) }, at: place ?? kept.count - 1)
        return Array(kept.joined(separator: [Self.newline]))
    }

    private func read() throws -> [UInt8] {
        guard Files.isFile(path) else { throw Refusal(description: "\(path) is not a regular file: create it") }
        let bytes: [UInt8] = try Files.read(path)
        guard !bytes.contains(0) else { throw Refusal(description: "\(path) has null bytes: save it as UTF-8 text") }
        return bytes
    }

    private func openForWriting() throws(Refusal) -> Int32 {
        let file: Int32 = unsafe open(path, O_WRONLY | O_CLOEXEC)
        guard file >= 0 else {
            let reason: String = FileError("write", path).reason
            throw Refusal(description: "\(path) cannot be changed (\(reason)): make it writable")
        }
        return file
    }

    private func write(_ bytes: [UInt8], to file: Int32, at offset: Int) throws(FileError) {
        guard lseek(file, offset, SEEK_SET) >= 0 else { throw FileError("write", path) }
        try Files.append(bytes, to: file, path)
    }

    private func truncate(_ file: Int32, to count: Int) throws(FileError) {
        guard ftruncate(file, count) == 0, fsync(file) == 0 else { throw FileError("write", path) }
    }

    private static func padding(_ count: Int) -> [UInt8] { [UInt8](repeating: newline, count: max(count, 0)) }
}
