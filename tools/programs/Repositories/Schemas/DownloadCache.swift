import Encodings
import FoundationEssentials
import Glibc
import KubeClient
import PKI
import Posix
import Timeouts
import Transport

/// Downloads files from one source, and keeps them in the user's cache directory. An empty file records a 404.
final class DownloadCache {
    private let directory: String?
    /// Why a download has failed. No other download is tried after that.
    private var failure: String?
    private var hasWarned = false

    private static let freshSeconds = 24 * 3_600
    private static let bytesMax = 64 << 20
    private static let requestsMax = 8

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
                let bytes: [UInt8] = try await Self.download(url)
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
            let bytes = try? Files.read("\(directory)/\(name)", bytesMax: Self.bytesMax)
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

    private static func download(_ address: String) async throws -> [UInt8] {
        var address: String = address
        for _ in 1...requestsMax {
            let server = try ServerURL(address)
            let (status, headers, body) = try await RetryRule(backoff: .milliseconds(250), timeLimit: .seconds(20))
                .run(advice: advice) { _ in try await get(server) }
            switch status {
            case 200 where body.first { $0 > 0x20 } == UInt8(ascii: "<"):
                throw RepositoryError(.unreachable, "the response is a web page, not the raw file")
            case 200: return body
            case 404: return []
            case 301, 302, 303, 307, 308:
                guard let next = headers["location"].flatMap({ URL(string: $0, relativeTo: URL(string: address)) }),
                    next.scheme == "https" || !server.isSecure
                else { throw RepositoryError(.unreachable, "the redirect has no https URL") }
                address = next.absoluteString
            default: throw RepositoryError(.unreachable, "HTTP \(status)")
            }
        }
        throw RepositoryError(.unreachable, "too many redirects")
    }

    private static func advice(_ result: Result<(Int, HTTPHeaders, [UInt8]), any Error>) -> RetryRule.Advice {
        guard case .success((let status, let headers, _)) = result else { return .stop }
        let seconds: Int? = headers["retry-after"].flatMap { Int($0) }
        // The hosts of files also use 503 for a short overload.
        return status == 503 && seconds == nil ? .backOff : RetryRule.Advice(status: status, retryAfterSeconds: seconds)
    }

    private static func get(_ server: ServerURL) async throws -> (Int, HTTPHeaders, [UInt8]) {
        var configuration = HTTPClientConfiguration(
            host: server.host, port: server.port, tls: server.isSecure ? ClientTLSConfiguration(serverCAsPEM: []) : nil)
        configuration.proxy = HTTPProxies.ofProcess.proxy(
            for: server.host, port: server.port, isSecure: server.isSecure)
        let client = try HTTPClient(configuration)
        let result: Result<(Int, HTTPHeaders, [UInt8]), any Error>
        do {
            let request = HTTPClientRequest(HTTPMethod("GET"), server.path, headers: ["user-agent": "martlet-wire"])
            let response: HTTPClientResponse = try await client.send(request)
            result = .success((response.status, response.headers, try await response.body.collect(upTo: bytesMax)))
        } catch { result = .failure(error) }
        await client.shutdown()
        return try result.get()
    }
}
