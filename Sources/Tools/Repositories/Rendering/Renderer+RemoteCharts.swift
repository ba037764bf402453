import Manifests
import OfflineValidation
import Posix

extension Renderer {
    func render(_ chart: RemoteChart, _ release: Release, into unit: inout Unit, on stage: Stage) async throws {
        let file: String = names[unit.file]
        try requireReadable(release.files)
        guard let archive = try await archive(of: chart, namedIn: file, on: stage) else {
            throw Withheld(reason: "the chart \(chart.title) is not downloaded", remedy: Permissions.downloadRemedy)
        }
        var stage: Stage = stage
        let place: Path = stage.root.appending("chart.tgz")
        stage.add(archive, at: place)
        do {
            unit.entries = ManifestReader.read(try await template(place, release, on: stage), file: file)
        } catch let message as ToolMessage {
            if let withheld = withheld(message) { throw withheld }
            // A chart also calls `fail` if the cluster seems to lack an API or an object.
            guard !release.mayLackValues, !release.hasVariables, message.cause != .requiredValue else {
                throw Withheld(message, remedy: "it may need values or APIs that only the cluster has")
            }
            throw Broken(findings: [.error(.buildFailed, file: file, line: 1, message.summary)])
        }
    }

    /// Returns nil if the chart is not cached, and downloads are not allowed.
    func archive(of chart: RemoteChart, namedIn file: String, on stage: Stage) async throws -> [UInt8]? {
        guard !(chart.repository + chart.name + chart.version).contains("${") else {
            throw Withheld(reason: "the chart \(chart.title) has a variable without a known value")
        }
        let download: ChartCache.Download = { try await pull(chart, on: stage) }
        do {
            return try await cache.archive(of: chart, download: permissions.network ? download : nil)
        } catch let message as ToolMessage {
            let reason = "cannot download \(chart.title): \(chart.withoutCredentials(message.summary))"
            guard !message.isAboutMissingChart else {
                throw Broken(findings: [.error(.missingPath, file: file, line: 1, reason)])
            }
            throw Withheld(
                reason: reason, remedy: "check the URL, or pass --allow-plugins if it needs your credentials")
        }
    }

    /// In the sandbox, Helm has none of the user's credentials, and cannot write to the cache.
    private func pull(_ chart: RemoteChart, on stage: Stage) async throws -> [UInt8] {
        let directory: String = try Files.makeTemporaryDirectory(prefix: "pull-", in: stage.root.description)
        _ = try await run([try helm(), "pull", "--destination=\(directory)"] + chart.arguments, on: stage)
        guard let file = Path(resolving: directory).allFiles.first else {
            throw Withheld(reason: "Helm has written no archive for \(chart.title)")
        }
        return try Files.read(file.description, bytesMax: ChartCache.archiveBytesMax)
    }
}
