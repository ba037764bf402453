import FoundationEssentials
import Glibc
import Logging
import PKI
import Posix
import Store
import StoreCore
import Synchronization
import Wire

/// A member's scheduled snapshots and their catalog. Its functions block, and only one may run at a time.
///
/// The catalog is in the data directory. So members can share a snapshot directory, and a member that has lost its
/// data never deletes the snapshots from before.
final class SnapshotDirectory: Sendable {
    private let schedule: SnapshotSchedule
    private let member: String
    private let dataDirectory: String
    private let logger: Logger
    private let current = Mutex(SnapshotCatalog())

    /// What a snapshot leaves free on the store's disk: room for the log's next segments.
    private static let reserveBytes: Int = 256 << 20

    init(_ schedule: SnapshotSchedule, member: String, dataDirectory: String, logger: Logger) {
        self.schedule = schedule
        self.member = member
        self.dataDirectory = dataDirectory
        self.logger = logger
    }

    var catalog: SnapshotCatalog { current.withLock { $0 } }

    private var catalogPath: String { dataDirectory + "/snapshots.json" }

    /// The same for each attempt, so that kills leave at most one file behind.
    private var partialPath: String {
        "\(schedule.directory)/.\(member)-\(SHA256.hexDigest(Array(dataDirectory.utf8)).prefix(8)).partial"
    }

    /// Reads the catalog. Returns whether the previous process ended during a snapshot.
    func load() -> Bool {
        do {
            if Files.exists(catalogPath) {
                var saved = try JSONDecoder().decode(SnapshotCatalog.self, from: Data(Files.read(catalogPath)))
                // The files may have moved, for example with the data directory.
                for (index, entry) in saved.entries.enumerated() {
                    saved.entries[index].path = "\(schedule.directory)/\(entry.path.split(separator: "/").last ?? "")"
                }
                saved.entries.removeAll { !isPresent($0) || $0.objects < 0 }
                current.withLock { $0 = saved }
            }
        } catch {
            logger.warning("\(catalogPath) cannot be read, so delete the earlier snapshots yourself: \(error)")
        }
        // Only one start is delayed by it. The next snapshot reports a file that cannot be removed.
        return unsafe unlink(partialPath) == 0
    }

    private func isPresent(_ entry: SnapshotCatalog.Entry) -> Bool { Files.isFile(entry.path) }

    /// Writes, compresses and verifies a snapshot.
    func add(_ backup: BackupStream, takenAt: Int64) throws -> SnapshotCatalog.Entry {
        try Files.makeDirectory(schedule.directory)
        let time = Timestamp(seconds: takenAt).rfc3339.filter { $0 != "-" && $0 != ":" }
        let path = "\(schedule.directory)/\(time)-\(member)-\(backup.revision).snap.gz"
        guard !Files.exists(path) else { throw BackupError("\(path) exists already") }
        let writer = try SnapshotWriter(to: path, partial: partialPath)
        try checkSpace(for: backup.byteCount)
        var rest = backup
        while let chunk = try rest.next() { try writer.append(chunk) }
        let summary = try writer.verify()
        let entry = SnapshotCatalog.Entry(
            path: path, takenAt: takenAt, bytes: Int(try status(of: partialPath).st_size),
            objects: summary.userObjects, encryptionKeys: summary.encryptionKeys.keys.sorted())
        // Saved first: after a kill, an entry without its file is dropped, but a file without its entry would stay.
        let next = SnapshotCatalog(entries: catalog.entries.filter(isPresent) + [entry])
        save(next)
        try writer.publish()
        current.withLock { $0 = next }
        return entry
    }

    /// - Parameter busy: The file that the hook is reading.
    func removeExpired(except busy: String?) {
        for entry in catalog.expired(retention: schedule.retention) where entry.path != busy {
            do throws(FileError) {
                try Files.remove(entry.path)
                current.withLock { $0.entries.removeAll { $0.path == entry.path } }
            } catch { logger.warning("an expired snapshot stays: \(error)") }
        }
        save(catalog)
    }

    func markCopied(_ path: String) {
        current.withLock { catalog in
            for index in catalog.entries.indices where catalog.entries[index].path == path {
                catalog.entries[index].isCopied = true
            }
        }
        save(catalog)
    }

    /// A full data disk is no reason to discard a snapshot.
    private func save(_ catalog: SnapshotCatalog) {
        do { try Files.write(Array(JSONEncoder().encode(catalog)), to: catalogPath) } catch {
            logger.warning("the list of snapshots cannot be saved: \(error)")
        }
    }

    /// A snapshot must not fill the store's disk. Another disk reports by itself when it is full.
    private func checkSpace(for bytes: Int) throws {
        guard try status(of: schedule.directory).st_dev == status(of: dataDirectory).st_dev else { return }
        var disk = statvfs()
        guard unsafe statvfs(schedule.directory, &disk) == 0 else { throw FileError("read", schedule.directory) }
        let free = Int(clamping: UInt128(disk.f_bavail) * UInt128(disk.f_frsize))
        // The verification expands the file.
        let needed = 2 * bytes + min(Self.reserveBytes, 8 * bytes)
        guard free >= needed else {
            throw BackupError(
                "\(schedule.directory) is on the store's disk, which has \(free >> 10) KiB free and needs "
                    + "\(needed >> 10) KiB: free space, or move --snapshot-dir")
        }
    }

    private func status(of path: String) throws(FileError) -> stat {
        var status = stat()
        guard unsafe stat(path, &status) == 0 else { throw FileError("read", path) }
        return status
    }
}
