import Encodings
import FoundationEssentials
import Glibc
import PKI
import Posix

/// Downloads files from one source, and keeps them in the user's cache directory. An empty file records a 404.
final class DownloadCache {
    private let directory: String?
    /// Why a download has failed. No other download is tried after that.
    private var failure: String?
    private var hasWarned = false

    private static let freshSeconds = 24 * 3_600

    init() { directory = Self.root(in: ProcessInfo.processInfo.environment).map { "\($0)/schemas" } }

    /// Returns Martlet's directory among the user's caches.
    static func root(in environment: [String: String]) -> String? {
        let set: [String: String] = environment.filter { !$0.value.isEmpty }
        return (set["XDG_CACHE_HOME"] ?? set["HOME"].map { "\($0)/.cache" }).map { "\($0)/martlet" }
    }

    /// Returns nil if the server has no such file. An outdated copy is used if the server cannot be reached.
    func content(of url: String) async throws(RepositoryError) -> [UInt8]? {
        let name: String = Hexadecimal.encode(SHA256.digest(Array(url.utf8)))
        let cached: (bytes: [UInt8], isFresh: Bool)? = cached(name)
        if cached?.isFresh != true, failure == nil {
            do {
                let bytes: [UInt8] = try await Download.content(of: url) ?? []
                store(bytes, as: name)
                return bytes.isEmpty ? nil : bytes
            } catch { failure = "\(error)" }
        }
        guard let cached else {
            throw RepositoryError(
                .unreachable, "--schemas: cannot download \(url) (\(failure ?? "")): check the URL, or use a local copy"
            )
        }
        if let failure { warn("cannot download \(url) (\(failure)), so cached schemas are used") }
        return cached.bytes.isEmpty ? nil : cached.bytes
    }

    private func cached(_ name: String) -> (bytes: [UInt8], isFresh: Bool)? {
        var status = stat()
        guard let directory, unsafe stat("\(directory)/\(name)", &status) == 0,
            let bytes = try? Files.read("\(directory)/\(name)", bytesMax: Download.bytesMax)
        else { return nil }
        return (bytes, abs(time(nil) - status.st_mtim.tv_sec) < Self.freshSeconds)
    }

    private func store(_ bytes: [UInt8], as name: String) {
        guard let directory else { return warn("downloads are not cached: set XDG_CACHE_HOME") }
        do {
            try Files.makeDirectory(directory)
            try Data(bytes).write(to: URL(filePath: "\(directory)/\(name)"), options: .atomic)
        } catch { warn("downloads are not cached (\(error)): set XDG_CACHE_HOME to a writable directory") }
    }

    private func warn(_ text: String) {
        if !hasWarned { LogOutput.writeLine("warning: --schemas: \(text)") }
        hasWarned = true
    }
}
