public import APIClient
public import APIErrors
import Posix
public import Transport

/// A client of any Kubernetes API server, over HTTPS.
public typealias HTTPAPIClient = RESTClient<ClusterConnection>

extension RESTClient<ClusterConnection> {
    /// - Parameter userAgent: Its part before a slash is the default field manager.
    /// - Throws: `TLSError` if the certificates or the key are invalid.
    public init(_ config: Kubeconfig, userAgent: String) throws(TLSError) {
        self.init(try ClusterConnection(config, userAgent: userAgent))
    }

    /// The client of all commands: ``ClusterConnection/init(ofCommandWith:userAgent:)``.
    public init(ofCommandWith config: Kubeconfig, userAgent: String) throws(TLSError) {
        self.init(try ClusterConnection(ofCommandWith: config, userAgent: userAgent))
    }

    /// Closes all connections, including those of watches. Must be called once.
    public func shutdown() async { await transport.shutdown() }
}

extension ClusterConnection: RESTTransport {
    public func send(_ request: RESTRequest) async throws(APIError) -> RESTResponse {
        var outgoing = HTTPClientRequest(request)
        outgoing.followsRedirects = true
        if let limit = config.requestTimeout, !request.target.contains("watch=true") { outgoing.timeout = limit }
        let began = ContinuousClock.now
        var status: Int?
        defer {
            RequestMetrics.shared.record(request.method, to: config.authority, status, began.duration(to: .now))
            if config.logsRequests {
                LogOutput.writeLine("\(request.method) \(request.target) \(status.map { "\($0)" } ?? "no response")")
            }
        }
        do throws(HTTPClientError) {
            let response: HTTPClientResponse = try await send(outgoing)
            status = response.status
            return RESTResponse(status: response.status, headers: response.headers, body: Body(body: response.body))
        } catch { throw .noResponse(error) }
    }

    public func warn(_ text: String) { Warnings.report(text, label: "client") }

    private struct Body: RESTBody {
        let body: HTTPClientBody

        func next() async throws(APIError) -> [UInt8]? {
            do throws(RequestBodyError) { return try await body.next() } catch { throw .noResponse("\(error)") }
        }
    }
}

extension HTTPClientRequest {
    init(_ request: RESTRequest) {
        self.init(HTTPMethod(request.method), request.target, headers: ["accept": request.accept], body: request.body)
        if !request.contentType.isEmpty { headers.add("content-type", request.contentType) }
        timeout = request.timeout
    }
}

extension RESTResponse {
    init(status: Int, headers: HTTPHeaders, body: any RESTBody) {
        self.init(status: status, contentType: headers["content-type"] ?? "", body: body)
        retryAfterSeconds = headers["retry-after"].flatMap { Int($0) }
        warningHeaders = headers.values("warning")
    }
}

extension APIError {
    /// A lost connection asks for a retry.
    static func noResponse(_ cause: HTTPClientError) -> APIError {
        var error = APIError.noResponse("\(cause)")
        if cause == .disconnected { error.details = Details(retryAfterSeconds: 1) }
        return error
    }
}
