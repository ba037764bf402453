/// The kernel's control groups, which limit the processes of a service or a container.
package enum ControlGroup {
    private static let root = "/sys/fs/cgroup"

    /// Returns the lowest memory limit of this process's group and of the groups that it is in; nil if there is none.
    ///
    /// - Parameter read: Returns the content of a file; nil if it does not exist.
    package static func memoryBytesMax(read: (String) -> String?) -> Int? {
        // `0::/system.slice/martlet.service`, or `4:memory:/...` of the first version of control groups. In a container,
        // the path may be that of the host. Then only the root exists, which is the container's own group.
        let groups = (read("/proc/self/cgroup") ?? "0::/").split(separator: "\n").map {
            $0.split(separator: ":", maxSplits: 2, omittingEmptySubsequences: false)
        }
        var limits: [Int] = []
        for group in groups where group.count == 3 {
            let isFirstVersion = group[1].split(separator: ",").contains("memory")
            guard isFirstVersion || group[0] == "0" else { continue }
            var path = group[2].split(separator: "/")
            if path.contains("..") { path = [] }
            while true {
                let folder = ([isFirstVersion ? root + "/memory" : root] + path.map(String.init)).joined(separator: "/")
                // Without a limit, it says `max`, or a number above any memory.
                let text = read(folder + (isFirstVersion ? "/memory.limit_in_bytes" : "/memory.max"))
                if let limit = text.flatMap({ Int($0.filter { !$0.isWhitespace }) }) { limits.append(limit) }
                guard path.popLast() != nil else { break }
            }
        }
        return limits.min()
    }
}
