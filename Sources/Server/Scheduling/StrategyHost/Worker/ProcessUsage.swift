internal import Glibc

/// What the kernel reports about a process, or about one thread.
package struct ProcessUsage: Equatable {
    /// Whether its main thread runs, or waits for a core or a disk. Otherwise it sleeps or is stopped.
    var isActive: Bool
    /// Of all threads.
    var cpuTime: Duration
    var threads = 1
    var residentBytes = 0
}

extension ProcessUsage {
    /// - Parameter process: Its name in `/proc`.
    init?(of process: String) {
        let file = unsafe open("/proc/\(process)/stat", O_RDONLY | O_CLOEXEC)
        guard file >= 0 else { return nil }
        defer { close(file) }
        var bytes = [UInt8](repeating: 0, count: 1024)
        let count = unsafe read(file, &bytes, bytes.count)
        // The process chooses its name, which is the second field and ends with the last parenthesis.
        guard count > 0, let end = bytes[..<count].lastIndex(of: UInt8(ascii: ")")) else { return nil }
        let fields = bytes[end..<count].split(separator: UInt8(ascii: " "), maxSplits: 23)
        guard fields.count > 23 else { return nil }
        // Numbered as in proc(5).
        func field(_ number: Int) -> String { String(decoding: fields[number - 2], as: UTF8.self) }
        guard let user = Int(field(14)), let system = Int(field(15)), let threads = Int(field(20)),
            let pages = Int(field(24))
        else { return nil }
        self.init(
            isActive: field(3) == "R" || field(3) == "D",
            cpuTime: .seconds(user + system) / sysconf(Int32(_SC_CLK_TCK)),
            threads: threads, residentBytes: pages * Int(getpagesize()))
    }
}
