import API
import Glibc
import Posix

/// Resource usage of this process, from the kernel.
enum ProcessUsage {
    @Sendable static func current() -> Metrics.ProcessUsage {
        var usage = rusage()
        guard unsafe getrusage(Int32(RUSAGE_SELF.rawValue), &usage) == 0 else {
            return Metrics.ProcessUsage(cpuSeconds: 0, residentBytes: 0)
        }
        func seconds(_ time: timeval) -> Double { Double(time.tv_sec) + Double(time.tv_usec) / 1e6 }
        let pages = text("/proc/self/statm").split(separator: " ").compactMap { Int($0) }
        let pageBytes = Int(sysconf(Int32(_SC_PAGESIZE)))
        return Metrics.ProcessUsage(
            cpuSeconds: seconds(usage.ru_utime) + seconds(usage.ru_stime),
            residentBytes: pages.count > 1 ? pages[1] * pageBytes : 0,
            virtualBytes: (pages.first ?? 0) * pageBytes, openFiles: openFiles,
            openFilesMax: openFilesMax, startSeconds: startSeconds)
    }

    /// Returns an empty text if the file cannot be read.
    private static func text(_ path: String) -> String {
        do throws(FileError) { return String(decoding: try Files.read(path), as: UTF8.self) } catch {
            return ""
        }
    }

    private static var openFiles: Int {
        guard let directory = unsafe opendir("/proc/self/fd") else { return 0 }
        defer { unsafe closedir(directory) }
        // Excludes the entries `.` and `..`, and the descriptor of the directory itself.
        var count = -3
        while unsafe readdir(directory) != nil { count += 1 }
        return count
    }

    private static var openFilesMax: Int {
        var limit = rlimit()
        let resource = __rlimit_resource_t(RLIMIT_NOFILE.rawValue)
        return unsafe getrlimit(resource, &limit) == 0 ? Int(clamping: limit.rlim_cur) : 0
    }

    /// Start of the process, in seconds since 1970.
    private static let startSeconds: Double = {
        let boot = text("/proc/stat").split(separator: "\n").first { $0.hasPrefix("btime ") }
        // The program's name may contain any character. The start time is the 20th field after it.
        let fields = text("/proc/self/stat").split(separator: ")").last?.split(separator: " ") ?? []
        guard let boot = boot.flatMap({ Double($0.dropFirst("btime ".count)) }), fields.count > 19,
            let ticks = Double(fields[19])
        else { return 0 }
        return boot + ticks / Double(sysconf(Int32(_SC_CLK_TCK)))
    }()
}
