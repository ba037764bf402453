#if canImport(Glibc)
    internal import Glibc
#else
    internal import Musl
#endif

/// The size of a file system.
public struct DiskSpace: Sendable {
    public let totalBytes: Int
    /// Without the blocks that are reserved for root.
    public let freeBytes: Int

    public init(totalBytes: Int, freeBytes: Int) {
        self.totalBytes = totalBytes
        self.freeBytes = freeBytes
    }
}

extension Disk {
    public func space(at path: String) -> DiskSpace? {
        var status = statvfs()
        guard unsafe statvfs(path, &status) == 0, status.f_blocks > 0 else { return nil }
        // Some network file systems report 8 EiB.
        let blockBytes = max(1, Int(clamping: status.f_frsize))
        let blocksMax = Int.max / blockBytes
        return DiskSpace(
            totalBytes: min(Int(clamping: status.f_blocks), blocksMax) * blockBytes,
            freeBytes: min(Int(clamping: status.f_bavail), blocksMax) * blockBytes)
    }
}
