import APIErrors
import Authentication
import Authorization
import Kubernetes
import Registry
import Timeouts
import Wire

// Aggregated API servers: requests for the groups that an APIService gives to a service of the cluster.

extension APIServer {
    /// Time limit for a server's discovery documents, which all clients wait for.
    static let discoveryTimeout = Duration.seconds(5)

    /// Sends a request on to the server of a remote API, with the user in its header.
    func forward(_ request: APIRequest, _ context: RequestContext, to api: RemoteAPI) async throws(APIError)
        -> APIResponse
    {
        guard api.isAvailable else { return Self.unavailable("service unavailable") }
        let query = request.query.isEmpty ? "" : "?\(request.query)"
        let server: RemoteServer
        do throws(ServiceEndpointError) { server = try self.server(of: api) } catch {
            return Self.unavailable("service unavailable")
        }
        var forwarded = ForwardedRequest(server, method: request.method, target: "\(request.path)\(query)")
        forwarded.headers = ForwardedHeaders.passed(request) + ForwardedHeaders.user(context.caller)
        forwarded.headers += ForwardedHeaders.place(request, host: server.authority, path: String(request.path))
        if let audit = context.audit, request.header("audit-id").isEmpty {
            forwarded.headers.append(("audit-id", audit.id))
        }
        forwarded.stream = request.stream()
        let result: Result<APIResponse, ForwardingFailure> = try await forward(forwarded, for: context.caller)
        do throws(ForwardingFailure) {
            var response: APIResponse = try result.get()
            if forwarded.stream?.isUpgrade == true, response.status != 101, response.status < 400 {
                return Self.unavailable("invalid upgrade response: status code \(response.status)")
            }
            // The server could send clients, and their credentials, to any other one.
            if (300..<400).contains(response.status), response.headers.contains(where: { $0.name == "location" }) {
                let text = "the backend attempted to redirect this request, which is not permitted"
                return APIResponse(status: 502, contentType: "", body: .bytes(Array(text.utf8)))
            }
            response.isLongRunning = context.target.verb == "watch" || response.status == 101
            return response
        } catch {
            return Self.unavailable("error trying to reach service: \(error.reason)")
        }
    }

    /// Returns the address of one of the service's pods.
    func server(of api: RemoteAPI) throws(ServiceEndpointError) -> RemoteServer {
        let endpoint = try registry.endpoint(ofService: api.service, in: api.namespace, port: api.port)
        guard case .address(let host, let port) = endpoint else {
            throw ServiceEndpointError(
                message: "all pods of service/\(api.service) in \(api.namespace.quoted) are on simulated nodes, "
                    + "where nothing runs")
        }
        return api.server(host: host, port: port)
    }

    /// 503, as text like kube-aggregator's.
    private static func unavailable(_ text: String) -> APIResponse {
        APIResponse(
            status: 503, contentType: "text/plain; charset=utf-8", headers: [("x-content-type-options", "nosniff")],
            body: .bytes(Array("\(text)\n".utf8)))
    }

    /// Requests a document of a remote API's server as the aggregator.
    ///
    /// - Throws: ``ForwardingFailure`` for anything but a response.
    func read(
        _ path: String, accept: String, from server: RemoteServer
    ) async throws(ForwardingFailure) -> (status: Int, contentType: String, body: [UInt8]) {
        guard let forwarder = forwarding.forwarder else { throw ForwardingFailure("no client") }
        var request = ForwardedRequest(server, target: path)
        let aggregator = UserInfo(name: "system:kube-aggregator", groups: [UserInfo.Group.masters])
        request.headers = [("accept", accept), ("host", server.authority)] + ForwardedHeaders.user(aggregator)
        let result = await within(Self.discoveryTimeout) { [request] () -> Result<Document, ForwardingFailure> in
            do throws(ForwardingFailure) {
                let response = try await forwarder.forward(request)
                do {
                    let body = try await response.bytes(upTo: Self.documentBytesMax)
                    return .success(Document(status: response.status, contentType: response.contentType, body: body))
                } catch { return .failure(ForwardingFailure("unexpected EOF")) }
            } catch { return .failure(error) }
        }
        guard let result else { throw ForwardingFailure("context deadline exceeded") }
        let document = try result.get()
        return (document.status, document.contentType, document.body)
    }

    /// Bytes of a server's discovery or OpenAPI index.
    private static let documentBytesMax = 8 << 20

    private struct Document: Sendable {
        let status: Int
        let contentType: String
        let body: [UInt8]
    }
}

extension RemoteAPI {
    /// The server at an address of the service.
    fileprivate func server(host: String, port: Int) -> RemoteServer {
        RemoteServer(
            host: host, port: port,
            tls: RemoteServer.TLS(
                name: "\(service).\(namespace).svc",
                authorities: isCertificateChecked ? .pem(authoritiesPEM) : .any, identity: .frontProxy))
    }
}
