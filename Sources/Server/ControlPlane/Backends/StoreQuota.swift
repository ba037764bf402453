import Glibc
import Posix
import Store

/// The limit for the bytes of objects in the store: `--quota-backend-bytes`.
package struct StoreQuota: Sendable {
    /// The flag's value: 0 for the default, negative for no limit.
    package let flag: Int

    package init(flag: Int) { self.flag = flag }

    /// Returns the limit for a store that holds `dataBytes` when it is opened; nil for no limit.
    ///
    /// The default is half of the memory, because controllers cache many objects too. It is at most a third of the disk,
    /// because the log takes twice the size of the objects, and a full disk has no reserve for administrators. A store
    /// that is already larger works on this machine, and may double in size.
    func bytes(dataBytes: Int, diskBytes: Int? = nil) -> Int? {
        guard flag == 0 else { return flag > 0 ? flag : nil }
        return max(min(Self.memoryBytes / 2, (diskBytes ?? .max) / 3), 2 * dataBytes)
    }

    /// The machine's memory, or the limit of this process's control group if it is lower.
    private static var memoryBytes: Int {
        let machine = Int(sysconf(Int32(_SC_PHYS_PAGES))) * Int(sysconf(Int32(_SC_PAGESIZE)))
        let limit = ControlGroup.memoryBytesMax { path in
            Files.exists(path) ? (try? Files.read(path)).map { String(decoding: $0, as: UTF8.self) } : nil
        }
        return min(machine, limit ?? machine)
    }
}

extension Writability {
    /// For operators: the state, and possible actions.
    var text: String {
        switch self {
        case .writable: "the store takes everything again"
        case .diskFull:
            "the disk is full: only reads and deletes go on; delete objects, or make space for the data directory"
        case .quotaExceeded:
            "the store is full: only reads, deletes, leases, administrators' updates and what does not add to it go on; delete objects (martlet doctor shows the largest resources), or raise --quota-backend-bytes"
        case .closed: "the store is closed"
        }
    }
}
