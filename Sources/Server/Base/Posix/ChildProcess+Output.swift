import Dispatch
import Glibc

extension ChildProcess {
    /// Runs a program, and returns its exit status and its standard output. It shares this process's standard error.
    ///
    /// - Parameters:
    ///   - readsInput: Whether it shares this process's standard input too.
    ///   - errors: An open file that replaces its standard error.
    /// - Throws: If it cannot be started, or exceeds a limit, in which case it is killed.
    package static func output(
        of words: [String], environment: [String], readsInput: Bool, errors: Int32? = nil, bytesMax: Int,
        timeout: Duration
    ) async throws(FileError) -> (status: Int32, output: [UInt8]) {
        let input: Int32 = readsInput ? dup(STDIN_FILENO) : unsafe open("/dev/null", O_RDONLY | O_CLOEXEC)
        guard input >= 0 else { throw FileError("run", words[0]) }
        defer { close(input) }
        var ends: [Int32] = [0, 0]
        guard unsafe pipe(&ends) == 0 else { throw FileError("run", words[0]) }
        // A child that another task starts would keep the pipe open.
        for end in ends { _ = fcntl(end, F_SETFD, FD_CLOEXEC) }
        let reading: Int32 = ends[0]
        defer { close(reading) }
        let child: ChildProcess
        do {
            defer { close(ends[1]) }
            child = try ChildProcess(
                words, environment: environment, streams: [input, ends[1]] + (errors.map { [$0] } ?? []))
        }
        let (output, code): ([UInt8], Int32) = await withCheckedContinuation { continuation in
            DispatchQueue(label: "child").async {
                continuation.resume(returning: readAll(reading, bytesMax: bytesMax, until: .now + timeout))
            }
        }
        guard code == 0 else {
            _ = child.end()
            errno = code
            throw FileError("read the output of", words[0])
        }
        return (await child.exitStatus(), output)
    }

    /// Returns the bytes up to the end of a pipe, and the code of an error or 0.
    private static func readAll(_ file: Int32, bytesMax: Int, until deadline: ContinuousClock.Instant) -> (
        [UInt8], Int32
    ) {
        var output: [UInt8] = []
        var buffer = [UInt8](repeating: 0, count: 16_384)
        while output.count <= bytesMax {
            guard ContinuousClock.now < deadline else { return ([], ETIMEDOUT) }
            var waiting = pollfd(fd: file, events: Int16(POLLIN), revents: 0)
            guard unsafe poll(&waiting, 1, 1_000) > 0 else { continue }
            let count: Int = unsafe read(file, &buffer, buffer.count)
            if count == 0 { return (output, 0) }
            if count > 0 { output += buffer[..<count] } else if errno != EINTR { return ([], errno) }
        }
        return ([], EFBIG)
    }
}
