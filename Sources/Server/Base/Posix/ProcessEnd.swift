import Glibc
import Logging
import Synchronization

/// Ends the process.
package enum ProcessEnd {
    /// Flushes printed output and ends the process without exit handlers. A handler might free memory
    /// that running threads use, and a thread could crash.
    package static func now(status: Int32) -> Never {
        WorkFile.current?.remove()
        fflush(nil)
        _exit(status)
    }
}

/// Restarts the process with the same arguments and standard streams.
package enum Restart {
    private static let portVariable = "MARTLET_PORT_BEFORE_RESTART"
    private static let port = Mutex<Int?>(nil)

    /// The port that this process had chosen before it restarted.
    package static var earlierPort: Int? { unsafe getenv(portVariable).flatMap { Int(unsafe String(cString: $0)) } }

    /// Records a port that the system has chosen, so that clients still find the process after a restart.
    package static func keep(port chosen: Int) { port.withLock { $0 = chosen } }

    package static func now(because reason: String) -> Never {
        let logger = Logger(label: "serve")
        logger.notice("\(reason): starting again")
        // Some sockets lack the close-on-exec flag, and the new process needs their ports.
        do throws(FileError) { try FileDescriptors.closeAtExec(from: STDERR_FILENO + 1) } catch {
            logger.critical("cannot start again: \(error)")
            ProcessEnd.now(status: 75)
        }
        // The kernel cannot create threads while `exec` runs. A thread that needs one traps, and must wait here
        // instead of ending the process.
        for trap in [SIGILL, SIGTRAP, SIGABRT] {
            signal(trap) { _ in while true { pause() } }
        }
        if let port = port.withLock({ $0 }) { unsafe setenv(portVariable, "\(port)", 1) }
        WorkFile.current?.remove()
        unsafe execv("/proc/self/exe", ProcessArguments.all.map { unsafe strdup($0) } + [nil])
        logger.critical("cannot start again: \(unsafe String(cString: strerror(errno)))")
        ProcessEnd.now(status: 75)
    }
}
