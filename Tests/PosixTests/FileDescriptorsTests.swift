import Glibc
import Testing

@testable import Posix

@Suite("Open files")
struct FileDescriptorsTests {
    /// A pipe's ends, as NIO opens sockets: they would outlive an exec.
    private func pipe() throws -> [Int32] {
        var ends: [Int32] = [-1, -1]
        try #require(unsafe Glibc.pipe(&ends) == 0)
        return ends
    }

    @Test(
        "are closed when the program starts again, one by one where the kernel cannot do it at once",
        arguments: [true, false])
    func closedAtExec(isAtOnce: Bool) throws {
        let ends = try pipe()
        defer { for end in ends { close(end) } }
        #expect(ends.allSatisfy { fcntl($0, F_GETFD) & FD_CLOEXEC == 0 })
        if isAtOnce {
            try FileDescriptors.closeAtExec(from: STDERR_FILENO + 1)
        } else {
            try FileDescriptors.closeEachAtExec(from: STDERR_FILENO + 1)
        }
        #expect(ends.allSatisfy { fcntl($0, F_GETFD) & FD_CLOEXEC != 0 })
        #expect(fcntl(STDERR_FILENO, F_GETFD) & FD_CLOEXEC == 0)
    }
}
