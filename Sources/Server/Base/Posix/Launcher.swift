import Glibc

/// The process that has started this one and waits for it, such as a shell.
package struct Launcher: Sendable {
    private let id: pid_t

    /// Nil if this process is to outlive the one that has started it: in the background of a shell, after nohup, or as
    /// the leader of a session. To be asked before signals are handled.
    package init?() {
        // Without a terminal, a shell has its background ignore SIGINT.
        let ignored = (try? Files.read("/proc/self/status")).map { Self.ignoredSignals(in: $0) } ?? []
        guard !ignored.contains(SIGINT), !ignored.contains(SIGHUP), getsid(0) != getpid(),
            Terminal.isInForeground ?? true
        else { return nil }
        id = getppid()
    }

    /// Returns when the process has ended.
    ///
    /// - Throws: CancellationError.
    package func waitForEnd() async throws { while getppid() == id { try await Task.sleep(for: .seconds(1)) } }

    /// Reads the line `SigIgn:` of `/proc/PID/status`: a bit for each signal from 1 on, in hexadecimal.
    static func ignoredSignals(in status: [UInt8]) -> Set<Int32> {
        let lines = String(decoding: status, as: UTF8.self).split(separator: "\n")
        let text = lines.first { $0.hasPrefix("SigIgn:") }?.split(whereSeparator: { " \t".contains($0) }).last
        guard let bits = text.flatMap({ UInt64($0, radix: 16) }) else { return [] }
        return Set((1...64).filter { bits >> UInt64($0 - 1) & 1 == 1 })
    }
}

/// The terminal that controls this process.
package enum Terminal {
    /// Whether it sends its Ctrl-C to this process; nil without a terminal.
    package static var isInForeground: Bool? {
        let terminal = unsafe open("/dev/tty", O_RDONLY | O_CLOEXEC)
        guard terminal >= 0 else { return nil }
        defer { close(terminal) }
        return tcgetpgrp(terminal) == getpgrp()
    }
}
