import Dispatch
import Glibc

/// A program that this process has started and waits for.
package struct ChildProcess: Sendable {
    package let id: Int32

    /// Starts `words[0]`, which is looked up in PATH, with the other words as its arguments. It inherits the
    /// standard streams and the working directory, but none of the server's open files and signal settings.
    ///
    /// - Parameters:
    ///   - inherited: Open files from 3 on that it may use.
    ///   - streams: Open files that replace its standard streams, from standard input on.
    package init(
        _ words: [String], environment: [String], inherited: Set<Int32> = [], streams: [Int32] = []
    ) throws(FileError) {
        try FileDescriptors.closeEachAtExec(from: STDERR_FILENO + 1, except: inherited)
        var attributes = posix_spawnattr_t()
        unsafe posix_spawnattr_init(&attributes)
        defer { unsafe posix_spawnattr_destroy(&attributes) }
        var signals = sigset_t()
        unsafe sigemptyset(&signals)
        unsafe posix_spawnattr_setsigmask(&attributes, &signals)
        for number in [SIGINT, SIGTERM, SIGHUP, SIGPIPE] { unsafe sigaddset(&signals, number) }
        unsafe posix_spawnattr_setsigdefault(&attributes, &signals)
        unsafe posix_spawnattr_setflags(&attributes, Int16(POSIX_SPAWN_SETSIGMASK | POSIX_SPAWN_SETSIGDEF))
        var actions = unsafe posix_spawn_file_actions_t()
        unsafe posix_spawn_file_actions_init(&actions)
        defer { unsafe posix_spawn_file_actions_destroy(&actions) }
        for (number, file) in streams.enumerated() {
            unsafe posix_spawn_file_actions_adddup2(&actions, file, Int32(number))
        }
        var child = pid_t()
        let code = unsafe Self.withStrings(words) { arguments in
            unsafe Self.withStrings(environment) { environment in
                unsafe posix_spawnp(&child, words[0], &actions, &attributes, arguments, environment)
            }
        }
        guard code == 0 else {
            errno = code
            throw FileError("run", words[0])
        }
        id = child
    }

    /// Calls `body` with copies of the texts, and a null pointer after them.
    private static func withStrings<Result>(
        _ texts: [String], _ body: (UnsafeMutablePointer<UnsafeMutablePointer<CChar>?>) -> Result
    ) -> Result {
        let copies = UnsafeMutablePointer<UnsafeMutablePointer<CChar>?>.allocate(capacity: texts.count + 1)
        for (index, text) in texts.enumerated() { unsafe copies[index] = strdup(text) }
        unsafe copies[texts.count] = nil
        defer {
            for index in texts.indices { unsafe free(copies[index]) }
            unsafe copies.deallocate()
        }
        return unsafe body(copies)
    }

    /// Sends a signal. Must not be called after ``exitStatus()`` has returned.
    func send(_ signal: Int32) { kill(id, signal) }

    /// Sends a signal to the program and to all that it has started, as a terminal does. Must not be called after
    /// ``exitStatus()`` has returned.
    package func sendToAll(_ signal: Int32) { for process in ProcessTree(of: id).processes { kill(process, signal) } }

    /// Returns the exit status when the program has ended; 128 and the signal's number if a signal ended it, as in
    /// a shell.
    package func exitStatus() async -> Int32 {
        await withCheckedContinuation { continuation in
            // Waits on a thread of its own, because the server needs those of the tasks.
            DispatchQueue(label: "child").async { continuation.resume(returning: wait()) }
        }
    }

    private func wait() -> Int32 {
        var status: Int32 = 0
        while unsafe waitpid(id, &status, 0) < 0, errno == EINTR {}
        let signal = status & 0x7f
        return signal == 0 ? (status >> 8) & 0xff : 128 + signal
    }

    /// Ends the program if it still runs, and returns its exit status. Takes the place of ``exitStatus()``.
    package func end() -> Int32 {
        send(SIGKILL)
        return wait()
    }
}
