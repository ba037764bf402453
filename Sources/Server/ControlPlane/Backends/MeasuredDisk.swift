import Monitoring
import Store
import StoreCore
import Synchronization

/// A disk that measures the syncs of the log, with etcd's metric names.
struct MeasuredDisk: Disk {
    private let disk: any Disk
    private let times = LogTimes()

    init(_ disk: any Disk) { self.disk = disk }

    /// From a millisecond to eight seconds.
    private static let buckets = Buckets(
        seconds: "0.001 0.002 0.004 0.008 0.016 0.032 0.064 0.128 0.256 0.512 1.024 2.048 4.096 8.192")

    private final class LogTimes: Sendable {
        let syncs = HistogramRecorder(MeasuredDisk.buckets)
        let commits = HistogramRecorder(MeasuredDisk.buckets)
        let files = Mutex<[Int32: LogFile]>([:])
    }

    private struct LogFile {
        /// Time of the first write since the last sync.
        var firstWrite: ContinuousClock.Instant?
    }

    var families: [MetricFamily] {
        [
            MetricFamily(
                "etcd_disk_wal_fsync_duration_seconds", .histogram,
                "Time of a sync of the log.", [.init([], .histogram(times.syncs.current))]),
            MetricFamily(
                "etcd_disk_backend_commit_duration_seconds", .histogram,
                "Time from the first write of a commit to the log until it is on the disk.",
                [.init([], .histogram(times.commits.current))]),
        ]
    }

    /// Descriptors are reused, so each opening records whether the file is part of the log.
    private func opened(_ path: String, _ descriptor: Int32) -> Int32 {
        // New segments of the log are spare files, which are renamed when they are needed.
        let name = path.split(separator: "/").last ?? ""
        let isLog = name.hasSuffix(".log") || name.hasPrefix("spare-")
        times.files.withLock { $0[descriptor] = isLog ? LogFile() : nil }
        return descriptor
    }

    func create(_ path: String, bytes: Int, isWritten: Bool) throws(StoreError) -> Int32 {
        opened(path, try disk.create(path, bytes: bytes, isWritten: isWritten))
    }

    func open(_ path: String) throws(StoreError) -> Int32 { opened(path, try disk.open(path)) }

    func write(_ bytes: RawSpan, to descriptor: Int32, at offset: Int) throws(StoreError) {
        times.files.withLock { files in
            if let file = files[descriptor], file.firstWrite == nil {
                files[descriptor]?.firstWrite = .now
            }
        }
        try disk.write(bytes, to: descriptor, at: offset)
    }

    func sync(_ descriptor: Int32) throws(StoreError) {
        let start = ContinuousClock.now
        try disk.sync(descriptor)
        let end = ContinuousClock.now
        let file = times.files.withLock { files in
            defer { files[descriptor]?.firstWrite = nil }
            return files[descriptor]
        }
        guard let file else { return }
        times.syncs.observe(end - start)
        if let firstWrite = file.firstWrite { times.commits.observe(end - firstWrite) }
    }

    func rename(_ path: String, to other: String) throws(StoreError) {
        try disk.rename(path, to: other)
    }
    func remove(_ path: String) throws(StoreError) { try disk.remove(path) }
    func erase(_ path: String) throws(StoreError) { try disk.erase(path) }
    func syncDirectory(_ path: String) throws(StoreError) { try disk.syncDirectory(path) }
}
