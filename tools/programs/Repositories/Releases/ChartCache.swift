import Encodings
import FoundationEssentials
import PKI
import Posix

/// Keeps the archives of remote charts in the user's cache directory. A run downloads each at most once.
actor ChartCache {
    typealias Download = @Sendable () async throws -> [UInt8]

    private let directory: String?
    private var downloads: [RemoteChart: Task<[UInt8], any Error>] = [:]
    private var hasWarned = false

    static let archiveBytesMax: Int = 32 << 20

    init(environment: [String: String]) {
        directory = DownloadCache.root(in: environment).map { "\($0)/charts" }
    }

    /// Returns nil if the chart is not cached, and there is no `download`. With one, a range is resolved again.
    func archive(of chart: RemoteChart, download: Download?) async throws -> [UInt8]? {
        if let started = downloads[chart] { return try await started.value }
        // With the URL in the key, one repository cannot supply the charts of another.
        let key: String = [chart.repository, chart.name, chart.version, "\(chart.usesPlainHTTP)"].joined(
            separator: "\0")
        let name: String = Hexadecimal.encode(SHA256.digest(Array(key.utf8))) + ".tgz"
        if let directory, chart.isPinned || download == nil, Files.isFile("\(directory)/\(name)") {
            return try Files.read("\(directory)/\(name)", bytesMax: Self.archiveBytesMax)
        }
        guard let download else { return nil }
        let task = Task<[UInt8], any Error> { try await download() }
        downloads[chart] = task
        let bytes: [UInt8] = try await task.value
        store(bytes, as: name)
        return bytes
    }

    private func store(_ bytes: [UInt8], as name: String) {
        guard let directory else { return warn("there is no home directory") }
        do {
            try Files.makeDirectory(directory)
            try Data(bytes).write(to: URL(filePath: "\(directory)/\(name)"), options: .atomic)
        } catch { warn("\(error)") }
    }

    private func warn(_ reason: String) {
        guard !hasWarned else { return }
        hasWarned = true
        LogOutput.writeLine("warning: charts are not cached (\(reason)): set XDG_CACHE_HOME to a writable directory")
    }
}
