import Glibc

/// A process with those that it has started, and those that these have started.
struct ProcessTree {
    /// The process itself is the first.
    let processes: [pid_t]

    init(of root: pid_t) {
        // A process that has ended meanwhile has no file, and no children.
        let names = (try? Files.names(in: "/proc")) ?? []
        let parents = names.compactMap { pid_t($0) }.compactMap { process in
            (try? Files.read("/proc/\(process)/stat")).flatMap { Self.parent(in: $0) }.map { (process, $0) }
        }
        self.init(of: root, parents: parents)
    }

    /// - Parameter parents: Each process with its parent.
    init(of root: pid_t, parents: [(process: pid_t, parent: pid_t)]) {
        let children = Dictionary(grouping: parents, by: \.parent)
        var found = [root]
        var next = 0
        while next < found.count {
            found += (children[found[next]] ?? []).map(\.process).filter { !found.contains($0) }
            next += 1
        }
        processes = found
    }

    /// The parent's ID in `/proc/PID/stat`: the second field after the name, which is in parentheses and may have any
    /// characters.
    static func parent(in stat: [UInt8]) -> pid_t? {
        guard let end = stat.lastIndex(of: UInt8(ascii: ")")) else { return nil }
        let fields = String(decoding: stat[(end + 1)...], as: UTF8.self).split(separator: " ")
        return fields.count > 1 ? pid_t(fields[1]) : nil
    }
}
