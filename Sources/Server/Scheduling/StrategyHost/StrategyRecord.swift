internal import Posix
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
        do throws(FileError) {
            if Files.exists(path) { ends = UncleanExits(String(decoding: try Files.read(path), as: UTF8.self)) }
        } catch { report(error.description) }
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

    /// Does not sync the file, because it must survive a crash of the process, but not of the machine.
    private func write(_ ends: UncleanExits) {
        do throws(FileError) { try Files.write(Array(ends.text.utf8), to: path, sync: .skipped) } catch {
            report(error.description)
        }
    }
}
