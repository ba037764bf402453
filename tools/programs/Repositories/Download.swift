import FoundationEssentials
import KubeClient
import Timeouts
import Transport

/// Gets a file from a web server, through the process's proxy.
package enum Download {
    static let bytesMax: Int = 64 << 20
    private static let requestsMax: Int = 8

    /// Follows redirects. Returns nil if the server has no such file.
    package static func content(of address: String) async throws -> [UInt8]? {
        var address: String = address
        for _ in 1...requestsMax {
            let server = try ServerURL(address)
            let (status, headers, body) = try await RetryRule(backoff: .milliseconds(250), timeLimit: .seconds(20))
                .run(advice: advice) { _ in try await get(server) }
            switch status {
            case 200 where body.first { $0 > 0x20 } == UInt8(ascii: "<"):
                throw RepositoryError(.unreachable, "the response is a web page, not the raw file")
            case 200: return body
            case 404: return nil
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
