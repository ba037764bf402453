import Glibc
import Posix

/// Downloads files from one source, and keeps them in the user's cache directory. An empty file records a 404.
final class DownloadCache {
    private var directory = CacheDirectory("schemas")
    /// Why a download has failed. No other download is tried after that.
    private var failure: String?

    private static let freshSeconds = 24 * 3_600

    /// Returns nil if the server has no such file. An outdated copy is used if the server cannot be reached.
    func content(of url: String) async throws(RepositoryError) -> [UInt8]? {
        let cached: (bytes: [UInt8], isFresh: Bool)? = cached(url)
        if cached?.isFresh != true, failure == nil {
            do {
                let bytes: [UInt8] = try await Download.content(of: url) ?? []
                directory.store(bytes, for: url)
                return bytes.isEmpty ? nil : bytes
            } catch { failure = "\(error)" }
        }
        guard let cached else {
            throw RepositoryError(
                .unreachable, "--schemas: cannot download \(url) (\(failure ?? "")): check the URL, or use a local copy"
            )
        }
        if let failure { directory.warn("--schemas: cannot download \(url) (\(failure)), so cached schemas are used") }
        return cached.bytes.isEmpty ? nil : cached.bytes
    }

    private func cached(_ url: String) -> (bytes: [UInt8], isFresh: Bool)? {
        var status = stat()
        guard let file = directory.file(for: url), unsafe stat(file, &status) == 0,
            let bytes = try? Files.read(file, bytesMax: Download.bytesMax)
        else { return nil }
        return (bytes, abs(time(nil) - status.st_mtim.tv_sec) < Self.freshSeconds)
    }
}
