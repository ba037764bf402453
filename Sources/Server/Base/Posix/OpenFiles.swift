import Glibc

/// The limit of open files of this process, including connections.
package enum OpenFiles {
    /// Raises the soft limit to the hard limit, and returns the resulting limit.
    package static func raiseLimit() -> Int {
        let resource = __rlimit_resource_t(RLIMIT_NOFILE.rawValue)
        var limit = rlimit()
        guard unsafe getrlimit(resource, &limit) == 0 else { return sysconf(Int32(_SC_OPEN_MAX)) }
        let softLimit = limit.rlim_cur
        limit.rlim_cur = limit.rlim_max
        // Fails if the machine's limit (fs.nr_open) was lowered below the hard limit.
        let isRaised = unsafe setrlimit(resource, &limit) == 0
        return Int(clamping: isRaised ? limit.rlim_max : softLimit)
    }
}
