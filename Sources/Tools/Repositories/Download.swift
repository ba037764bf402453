import FoundationEssentials
import Timeouts
import Transport

/// Gets a file from a web server, through the process's proxy.
package enum Download {
    static let bytesMax: Int = 64 << 20
    private static let requestsMax: Int = 8

    /// Follows redirects. Returns nil if the server has no such file.
    package static func content(of address: String) async throws -> [UInt8]? {
        var next: URL? = URL(string: address)
        for _ in 1...requestsMax {
            guard let url = next, let parts = URLComponents(url: url, resolvingAgainstBaseURL: true) else {
                throw RepositoryError(.unreachable, "the URL is not valid")
            }
            let (status, headers, body) = try await RetryRule(backoff: .milliseconds(250), timeLimit: .seconds(20))
                .run(advice: advice) { _ in try await get(parts) }
            switch status {
            case 200 where body.first { $0 > 0x20 } == UInt8(ascii: "<"):
                throw RepositoryError(.unreachable, "the response is a web page, not the raw file")
            case 200: return body
            case 404: return nil
            case 301, 302, 303, 307, 308:
                next = headers["location"].flatMap { URL(string: $0, relativeTo: url)?.absoluteURL }
                guard next?.scheme == "https" || parts.scheme == "http" else {
                    throw RepositoryError(.unreachable, "the redirect has no https URL")
                }
            default: throw RepositoryError(.unreachable, "HTTP \(status)")
            }
        }
        throw RepositoryError(.unreachable, "too many redirects")
    }

    /// Returns a URL for messages.
    package static func withoutLogin(_ address: String) -> String {
        guard let start = address.firstRange(of: "://")?.upperBound,
            let end = address[start...].prefix(while: { $0 != "/" }).lastIndex(of: "@")
        else { return address }
        return "\(address[..<start])\(address[end...].dropFirst())"
    }

    private static func advice(_ result: Result<(Int, HTTPHeaders, [UInt8]), any Error>) -> RetryRule.Advice {
        if case .failure(HTTPClientError.disconnected) = result { return .backOff }
        if case .failure(RequestBodyError.disconnected) = result { return .backOff }
        guard case .success((let status, let headers, _)) = result else { return .stop }
        let seconds: Int? = headers["retry-after"].flatMap { Int($0) }
        // The hosts of files also use 503 for a short overload.
        return status == 503 && seconds == nil ? .backOff : RetryRule.Advice(status: status, retryAfterSeconds: seconds)
    }

    private static func get(_ url: URLComponents) async throws -> (Int, HTTPHeaders, [UInt8]) {
        let isSecure: Bool = url.scheme == "https"
        let host: String = (url.host ?? "").filter { $0 != "[" && $0 != "]" }
        let port: Int = url.port ?? (isSecure ? 443 : 80)
        guard isSecure || url.scheme == "http", !host.isEmpty, 1...65535 ~= port else {
            throw RepositoryError(.unreachable, "the URL does not name an https or http server")
        }
        let path: String = url.percentEncodedPath.isEmpty ? "/" : url.percentEncodedPath
        var request = HTTPClientRequest(
            HTTPMethod("GET"), path + (url.percentEncodedQuery.map { "?\($0)" } ?? ""),
            headers: ["user-agent": "martlet-wire"])
        if let user = url.user {
            let login = Data("\(user):\(url.password ?? "")".utf8)
            request.headers.add("authorization", "Basic \(login.base64EncodedString())")
        }
        var configuration = HTTPClientConfiguration(
            host: host, port: port, tls: isSecure ? ClientTLSConfiguration(serverCAsPEM: []) : nil)
        configuration.proxy = HTTPProxies.ofProcess.proxy(for: host, port: port, isSecure: isSecure)
        let client = try HTTPClient(configuration)
        let result: Result<(Int, HTTPHeaders, [UInt8]), any Error>
        do {
            let response: HTTPClientResponse = try await client.send(request)
            result = .success((response.status, response.headers, try await response.body.collect(upTo: bytesMax)))
        } catch { result = .failure(error) }
        await client.shutdown()
        return try result.get()
    }
}
