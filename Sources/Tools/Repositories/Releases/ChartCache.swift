import Posix

/// Keeps the archives of remote charts in the user's cache directory. A run downloads each at most once.
actor ChartCache {
    typealias Download = @Sendable () async throws -> [UInt8]

    private var directory = CacheDirectory("charts", extension: ".tgz")
    private var downloads: [RemoteChart: Task<[UInt8], any Error>] = [:]

    static let archiveBytesMax: Int = 32 << 20

    /// Returns nil if the chart is not cached, and there is no `download`. With one, a range is resolved again.
    func archive(of chart: RemoteChart, download: Download?) async throws -> [UInt8]? {
        if let started = downloads[chart] { return try await started.value }
        // With the URL in the key, one repository cannot supply the charts of another.
        let key: String = [chart.repository, chart.name, chart.version, "\(chart.usesPlainHTTP)"].joined(
            separator: "\0")
        if let file = directory.file(for: key), chart.isPinned || download == nil, Files.isFile(file) {
            return try Files.read(file, bytesMax: Self.archiveBytesMax)
        }
        guard let download else { return nil }
        let task = Task<[UInt8], any Error> { try await download() }
        downloads[chart] = task
        let bytes: [UInt8] = try await task.value
        directory.store(bytes, for: key)
        return bytes
    }
}
