import Glibc

/// The file system at `/proc`.
package enum ProcMount {
    /// Says why the process may crash; nil if `/proc` shows this process under its own ID.
    ///
    /// Swift's thread pool looks its threads up there every second, and traps without a message if one is missing.
    package static var problem: String? {
        guard Files.resolved("/proc/self") != "/proc/\(getpid())" else { return nil }
        return "/proc is missing or belongs to another PID namespace, so this process may crash: "
            + "mount one for it, for example with `unshare --mount-proc`"
    }
}
