import FoundationEssentials
import Glibc
import Posix
import Timeouts

/// The program that copies a snapshot to another site.
package struct SnapshotHook: Sendable {
    let program: String
    let timeout: Duration

    package init(program: String, timeout: Duration) {
        self.program = program
        self.timeout = timeout
    }

    /// Runs it with the snapshot's path. A timeout or cancellation kills it and its children.
    func run(on snapshot: String) async throws {
        let input = try FileStream(reading: "/dev/null")
        defer { extendLifetime(input) }
        let environment = ProcessInfo.processInfo.environment
            .filter { !["MARTLET_JOIN_TOKEN", "NOTIFY_SOCKET"].contains($0.key) }.map { "\($0.key)=\($0.value)" }
        // The server's standard output has only the ready line.
        let child = try ChildProcess(
            [program, snapshot], environment: environment, streams: [input.descriptor, STDERR_FILENO])
        guard let status = await within(timeout, { await child.exitStatus() }) else {
            child.sendToAll(SIGKILL)
            throw BackupError("\(program) was killed after \(timeout) (--snapshot-hook-timeout)")
        }
        guard status == 0 else { throw BackupError("\(program) exited with status \(status)") }
    }
}
