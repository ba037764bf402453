import Dispatch
import Glibc

/// The signals that a server handles. Create it first and once, so that an early signal does not end the process.
///
/// A handler writes the number of each signal into a pipe. Dispatch's sources for signals are registered on another
/// thread some time after they are made, and lose what arrives until then.
package struct Signals {
    /// An element for each SIGHUP that requests a reload of files. Several signals may be merged.
    package let hangups: AsyncStream<Void>
    /// The signals that request the end of the process.
    package let arrivals: AsyncStream<Int32>
    private let ending: [Int32]
    private let source: any DispatchSourceRead

    /// Set before a handler is installed.
    nonisolated(unsafe) private static var writingEnd: Int32 = -1
    private static let waitingMax = 16

    /// - Parameter endsAtHangup: Whether SIGHUP requests the end, as when a terminal is closed, and no reload.
    package init(endsAtHangup: Bool = false) {
        signal(SIGPIPE, SIG_IGN)
        let ending = [SIGTERM, SIGINT] + (endsAtHangup ? [SIGHUP] : [])
        let (hangups, hangup) = AsyncStream.makeStream(of: Void.self, bufferingPolicy: .bufferingNewest(1))
        let (arrivals, arrival) = AsyncStream.makeStream(
            of: Int32.self, bufferingPolicy: .bufferingNewest(Self.waitingMax))
        (self.ending, self.hangups, self.arrivals) = (ending, hangups, arrivals)
        let readingEnd = Self.makePipe()
        for number in [SIGTERM, SIGINT, SIGHUP] { signal(number) { Signals.write($0) } }
        source = DispatchSource.makeReadSource(fileDescriptor: readingEnd)
        source.setEventHandler {
            var number: Int32 = 0
            while unsafe read(readingEnd, &number, MemoryLayout<Int32>.size) > 0 {
                if ending.contains(number) { arrival.yield(number) } else { hangup.yield() }
            }
        }
        source.resume()
    }

    /// Returns the end from which signals are read.
    private static func makePipe() -> Int32 {
        var ends: [Int32] = [-1, -1]
        precondition(unsafe writingEnd == -1, "signals have one receiver")
        guard unsafe pipe(&ends) == 0 else {
            LogOutput.writeLine("\(FileError("make", "a pipe for signals"))")
            ProcessEnd.now(status: 74)
        }
        for end in ends {
            _ = fcntl(end, F_SETFD, FD_CLOEXEC)
            _ = fcntl(end, F_SETFL, O_NONBLOCK)
        }
        unsafe writingEnd = ends[1]
        return ends[0]
    }

    /// Runs in a signal handler. If the pipe is full, thousands of signals wait already.
    private static func write(_ number: Int32) {
        var number = number
        let interrupted = errno
        _ = unsafe Glibc.write(writingEnd, &number, MemoryLayout<Int32>.size)
        errno = interrupted
    }

    /// Returns at the first SIGTERM or SIGINT, even if it arrived earlier. A second one ends the process
    /// immediately.
    package func wait() async {
        for await _ in arrivals { break }
        for number in ending { signal(number, SIG_DFL) }
    }
}
