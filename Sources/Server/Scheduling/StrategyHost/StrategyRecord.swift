internal import Glibc
internal import Synchronization

/// Records in a file which strategies are in use, until the process stops cleanly.
///
/// Errors of the file are reported, and do not prevent the use of a strategy.
public final class StrategyRecord: Sendable {
    private let path: String
    private let report: @Sendable (String) -> Void
    private let state: Mutex<UncleanExits>

    /// Reads the file, if it exists. Strategies in it were in use when the process ended without a clean stop.
    ///
    /// - Parameters:
    ///   - nowSeconds: Since 1970.
    ///   - report: Called with the reason if the file cannot be read or written.
    public init(path: String, nowSeconds: Int64, report: @escaping @Sendable (String) -> Void) {
        (self.path, self.report) = (path, report)
        var ends = UncleanExits()
        do throws(FileFailure) { ends = UncleanExits(try Self.read(path)) } catch {
            report(error.description)
        }
        ends.start(atSeconds: nowSeconds)
        state = Mutex(ends)
    }

    /// Records that a library will be used.
    ///
    /// - Parameter isChosenAnew: Whether to clear the earlier unclean exits of the library.
    /// - Throws: If the process ended too often while the library was in use.
    public func begin(
        _ id: String, sha256: String, _ role: StrategyCalls.Role, isChosenAnew: Bool
    ) throws(PluginRefusal) {
        try state.withLock { ends throws(PluginRefusal) in
            if isChosenAnew { ends.clear(sha256) }
            guard !ends.isSuspect(sha256) else {
                throw PluginRefusal(
                    id: id, "was in use when the server ended unexpectedly twice within ten minutes",
                    role)
            }
            if ends.inUse.insert(sha256).inserted { write(ends) }
        }
    }

    /// Records that only these libraries are in use; none after a clean stop.
    public func keep(only libraries: Set<String>) {
        state.withLock { ends in
            guard ends.inUse != libraries else { return }
            ends.inUse = libraries
            write(ends)
        }
    }

    // MARK: The file

    private struct FileFailure: Error {
        let description: String

        /// - Precondition: `errno` contains the error.
        init(_ operation: String, _ path: String) {
            description = "cannot \(operation) \(path): \(PluginFile.describe(errno))"
        }
    }

    private static func read(_ path: String) throws(FileFailure) -> String {
        let file = unsafe open(path, O_RDONLY | O_CLOEXEC)
        guard file >= 0 else {
            if errno == ENOENT { return "" }
            throw FileFailure("read", path)
        }
        defer { close(file) }
        var bytes = [UInt8](repeating: 0, count: UncleanExits.textBytesMax)
        let count = unsafe bytes.withUnsafeMutableBytes {
            unsafe Glibc.read(file, $0.baseAddress, $0.count)
        }
        guard count >= 0 else { throw FileFailure("read", path) }
        return String(decoding: bytes[..<count], as: UTF8.self)
    }

    private func write(_ ends: UncleanExits) {
        do throws(FileFailure) { try Self.write(ends.text, to: path) } catch {
            report(error.description)
        }
    }

    /// Replaces the file atomically. Does not sync it, because it must survive a crash of the process, but not
    /// of the machine.
    private static func write(_ text: String, to path: String) throws(FileFailure) {
        let temporary = path + ".new"
        let file = unsafe open(temporary, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0o600)
        guard file >= 0 else { throw FileFailure("write", temporary) }
        let bytes = Array(text.utf8)
        let count = unsafe bytes.withUnsafeBytes {
            unsafe Glibc.write(file, $0.baseAddress, $0.count)
        }
        guard count == bytes.count else {
            let failure = FileFailure("write", temporary)
            close(file)
            throw failure
        }
        close(file)
        guard unsafe rename(temporary, path) == 0 else { throw FileFailure("write", path) }
    }
}
