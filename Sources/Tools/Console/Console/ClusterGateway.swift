import KubeClient
import Kubernetes
import Transport
import Wire

/// Sends requests of the page on to the cluster, with the credentials of the kubeconfig.
final class ClusterGateway: Sendable {
    private static let bodyBytesMax = 16 << 20
    /// A list that is cut to a few fields is read whole. The page asks for pages of some thousand objects.
    private static let listBytesMax = 256 << 20
    /// The fields of requests and responses that are sent on. All others concern a connection, or the console itself.
    private static let requestFields = ["accept", "accept-encoding", "content-type"]
    private static let responseFields = [
        "content-disposition", "content-encoding", "content-type", "retry-after", "warning",
    ]

    let config: Kubeconfig
    let http: ClusterConnection

    /// - Throws: `TLSError` if the certificates or the key are invalid.
    init(_ config: Kubeconfig) throws(TLSError) {
        self.config = config
        http = try ClusterConnection(config, userAgent: "martlet-console", loops: HTTPClientLoops(threadCount: 2))
    }

    func shutdown() async { await http.shutdown() }

    func respond(to request: HTTPRequest, _ query: PageQuery) async -> HTTPResponse {
        let body: [UInt8]
        do throws(RequestBodyError) { body = try await request.body.collect(upTo: Self.bodyBytesMax) } catch {
            return .failure(413, "the request's body can't be read: \(error)")
        }
        var headers = HTTPHeaders()
        for name in Self.requestFields { if let value = request.headers[name] { headers.add(name, value) } }
        guard query.fields.isEmpty else { return await partialList(query) }
        var passed = HTTPClientRequest(request.method, query.target, headers: headers, body: body)
        // Watches and logs last until the page ends them.
        passed.timeout = nil
        do throws(HTTPClientError) { return HTTPResponse(try await http.send(passed)) } catch {
            return unreachable(error)
        }
    }

    /// Returns a list with a few fields of each object.
    private func partialList(_ query: PageQuery) async -> HTTPResponse {
        let headers: HTTPHeaders = ["accept": MediaType.protobuf.rawValue]
        let response: HTTPClientResponse
        do throws(HTTPClientError) {
            response = try await http.send(HTTPClientRequest(.get, query.target, headers: headers))
        } catch {
            return unreachable(error)
        }
        do {
            let names = try FieldNames(parsing: query.fields)
            let body = try await response.body.collect(upTo: Self.listBytesMax)
            guard response.status == 200 else { return .failure(response.status, Self.message(in: body)) }
            var objects = PartialObjects(names)
            return HTTPResponse(
                status: 200, headers: ["content-type": "application/json"], body: .bytes(try objects.list(body)))
        } catch { return .failure(502, "the cluster's list can't be read: \(error)") }
    }

    /// The message of a Status in protobuf.
    static func message(in body: [UInt8]) -> String {
        do {
            let status = try ObjectCodec.decode(body, .protobuf).object
            return MetaV1.Status(status)?.message ?? ""
        } catch { return String(decoding: body.prefix(1_000), as: UTF8.self) }
    }

    func unreachable(_ error: HTTPClientError) -> HTTPResponse { .failure(502, text(error), reason: "NoConnection") }

    func text(_ error: HTTPClientError) -> String {
        "\(config.host):\(config.port) can't be reached: \(error)"
    }

    /// The fields of a response that the page gets.
    fileprivate static func fields(_ headers: HTTPHeaders) -> HTTPHeaders {
        var kept = HTTPHeaders()
        for name in responseFields { for value in headers.values(name) { kept.add(name, value) } }
        return kept
    }
}

extension HTTPResponse {
    /// A response of the cluster, which is sent on as it arrives.
    fileprivate init(_ response: HTTPClientResponse) {
        let body = response.body
        self.init(
            status: response.status, headers: ClusterGateway.fields(response.headers),
            body: .stream { writer in
                while let bytes = try await body.next() { try await writer.write(bytes) }
            })
        isLongRunning = true
    }

    /// A Status, as the API has it.
    static func failure(_ status: Int, _ message: String, reason: String = "") -> HTTPResponse {
        HTTPResponse(
            status: status, headers: ["content-type": "application/json"],
            body: .bytes(Value.status(status, message, reason: reason).json))
    }
}

extension Value {
    static func status(_ code: Int, _ message: String, reason: String = "") -> Value {
        .map(
            ValueMap([
                ("kind", .string("Status")), ("apiVersion", .string("v1")), ("status", .string("Failure")),
                ("message", .string(message)), ("reason", .string(reason)), ("code", .int(Int64(code))),
            ]))
    }
}
