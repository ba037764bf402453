import API
import APIErrors
import Authentication
import Authorization
import Encodings
import Kubernetes
import PKI
import Registry
import Transport
import Wire

/// Passes requests from the transport to the API, and returns the responses.
struct HTTPAdapter: RequestHandler {
    /// The largest request body, as in Kubernetes.
    static let bodyBytesMax = 3 * 1024 * 1024

    let server: APIServer
    let frontProxies: FrontProxies
    /// `--request-timeout`
    var requestTimeout: Duration = .seconds(60)

    func respond(to request: HTTPRequest) async -> HTTPResponse {
        if case .invalid(let error) = TimeoutParameter(of: request), !isWatch(request) {
            return .badRequest("invalid timeout specified in the request URL - \(error)")
        }
        var asked = APIRequest(
            method: request.method.name, target: request.target, headers: request.headers,
            credentials: Credentials(request.headers, request.connection, frontProxies),
            body: { [body = request.body] () async throws(APIError) in try await Self.collect(body) })
        asked.upload = Self.upload(request.body)
        asked.stream = { ClientStream(request) }
        asked.concurrentWrites = request.concurrentWrites
        asked.remoteAddress = request.connection.remoteAddress
        asked.connection = request.connection.share
        return HTTPResponse(await server.respond(to: asked))
    }

    private static let unreadBytesMax: Int = ServerLimits().streamWindowBytes

    private static func upload(_ body: RequestBody) -> Upload? {
        guard !body.isEmpty else { return nil }
        return Upload(unreadBytes: min(body.count ?? .max, unreadBytesMax)) { slow async throws(APIError) in
            try await collect(body) { slow.begin(bytes: $0) }
        }
    }

    private static func collect(
        _ body: RequestBody, whenSlow: RequestBody.SlowHandler? = nil
    ) async throws(APIError) -> [UInt8] {
        do throws(RequestBodyError) { return try await body.collect(upTo: bodyBytesMax, whenSlow: whenSlow) } catch {
            switch error {
            case .tooLarge(let bytesMax): throw .requestEntityTooLarge(bytesMax: bytesMax)
            case .disconnected: throw .badRequest("the request's body ended early")
            case .tooSlow: throw .tooManyBodies
            }
        }
    }

    private func isWatch(_ request: HTTPRequest) -> Bool { request.parsed.verb == "watch" }

    private func subresourceIsLongRunning(_ request: HTTPRequest) -> Bool {
        let target = request.parsed
        return target.subresource != nil && target.isLongRunning
    }
}

extension HTTPHeaders: RequestHeaders {}

extension ResponseDelivery: ResponseObserver {
    /// The memory is released with this object.
    package func clientIsGone() {}
}

extension HTTPRequest {
    fileprivate var query: QueryParameters { QueryParameters(target: target) }

    fileprivate var parsed: RequestTarget {
        let path = Substring(target.utf8.prefix { $0 != UInt8(ascii: "?") })
        return RequestTarget(method: method.name, path: String(path), query: query)
    }
}

// MARK: Time limits

extension HTTPAdapter {
    /// The value of the query parameter `timeout`.
    private enum TimeoutParameter {
        case none
        case duration(Duration)
        case invalid(GoDurationError)

        init(of request: HTTPRequest) {
            self = .none
            guard let text = request.query["timeout"], !text.isEmpty else { return }
            do throws(GoDurationError) { self = .duration(try GoDuration(parsing: text).duration) } catch {
                self = .invalid(error)
            }
        }
    }

    func timeLimit(of request: HTTPRequest) -> Duration? {
        // The duration of a snapshot depends on the store's size and the client's network.
        if request.target.utf8.starts(with: "/martlet/".utf8) { return nil }
        if RequestTarget.mayBeLongRunning(request.target), subresourceIsLongRunning(request) { return nil }
        guard case .duration(let duration) = TimeoutParameter(of: request), duration > .zero else {
            return requestTimeout
        }
        return min(duration, requestTimeout)
    }

    /// kube-apiserver sends this response as text and without `kind`.
    func timeoutResponse(to request: HTTPRequest) -> HTTPResponse {
        server.recordTimeout(of: request.parsed, method: request.method.name)
        let error = APIError.timeout()
        return HTTPResponse(
            status: error.code,
            headers: ["content-type": "text/plain; charset=utf-8", "cache-control": "no-cache, private"],
            body: .bytes(
                Array(
                    """
                    {"metadata":{},"status":"Failure","message":"\(error.message)","reason":"Timeout",\
                    "details":{},"code":\(error.code)}

                    """.utf8)))
    }
}

extension HTTPResponse {
    fileprivate static func badRequest(_ message: String) -> HTTPResponse {
        let error = APIError.badRequest(message)
        return HTTPResponse(
            status: error.code, headers: ["content-type": MediaType.json.rawValue],
            body: .bytes(ObjectCodec.encode(error.status.tree, .json)))
    }

    fileprivate init(_ answer: APIResponse) {
        var headers = HTTPHeaders()
        headers.reserve(fieldCount: answer.headers.count + 1, bytesTotal: 256)
        if !answer.contentType.isEmpty { headers.add("content-type", answer.contentType) }
        for (name, value) in answer.headers { headers.add(name, value) }
        let body: Body
        switch answer.body {
        case .bytes(let bytes): body = .bytes(bytes)
        case .stream(let make):
            body = .stream { writer in try await make(StreamedBody(writer: writer)) }
        case .watch(let watch): body = .feed(WatchedBody(watch: watch))
        }
        self.init(
            status: answer.status, headers: headers, body: body,
            isCompressible: answer.isCompressible)
        isLongRunning = answer.isLongRunning
        isLastOverHTTP2 = answer.isForUnauthenticated
        isLast = answer.closesConnection
        observer = answer.delivery
    }
}

extension ClientStream {
    /// Nil if nothing follows the request's head.
    fileprivate init?(_ request: HTTPRequest) {
        if let upgrade = request.upgrade {
            self.init(.upgrade(to: upgrade.name), next: upgrade.input.reader())
        } else if !request.body.isEmpty {
            let count = request.headers["content-length"].flatMap(Int.init)
            self.init(.body(count: count), next: request.body.reader())
        } else {
            return nil
        }
    }
}

private struct StreamedBody: BodyWriter {
    let writer: any ResponseWriter

    func write(_ bytes: [UInt8]) async throws { try await writer.write(bytes) }
}

private struct WatchedBody: ResponseFeed {
    let watch: WatchFeed

    func onWake(_ wake: @escaping @Sendable () -> Void) { watch.onWake(wake) }
    func stop() { watch.stop() }

    func next() -> ResponseFeedStep {
        switch watch.next() {
        case .bytes(let bytes): .bytes(bytes)
        case .wait: .wait
        case .end: .end
        case .broken: .broken
        }
    }
}

extension Credentials {
    /// The client's credentials from a request.
    init(_ headers: HTTPHeaders, _ connection: ConnectionInfo, _ frontProxies: FrontProxies) {
        let authorization = headers["authorization"] ?? Self.ofWebSocket(headers)
        // Only their parts are kept. Whether a token is valid is decided for each request.
        self = connection.keeping(for: authorization) {
            switch connection.peerCertificate {
            case .none: Credentials(authorization: authorization)
            case .unverified: Credentials(hasRefusedCertificate: true, authorization: authorization)
            case .verified(let certificate):
                Credentials(certificate: CertificateSubject(certificate), authorization: authorization)
            }
        }
        if let proxy = connection.proxyName { proxiedUser = frontProxies.user(namedBy: proxy, headers) }
    }
}

extension Credentials {
    /// The token that a browser sends as a protocol of a WebSocket, as it would stand in `Authorization`. One that can't
    /// be read stays as it is, and is refused as an unknown token.
    private static func ofWebSocket(_ headers: HTTPHeaders) -> String? {
        guard let field = headers["sec-websocket-protocol"] else { return nil }
        let protocols = WebSocketProtocols(field)
        guard let encoded = protocols.encodedTokens.first else { return nil }
        // One other protocol must be there, since the server has to name one that it accepts, and not the token.
        guard protocols.encodedTokens.count == 1, !protocols.names.isEmpty,
            let bytes = Base64.decodeFromURL(encoded), let token = String(validating: bytes, as: UTF8.self)
        else { return "Bearer \(encoded)" }
        return "Bearer \(token)"
    }
}

extension Credentials.CertificateSubject {
    fileprivate init(_ certificate: ClientCertificate) {
        self.init(
            commonName: certificate.commonName, organizations: certificate.organizations,
            userIDs: certificate.userIDs,
            fingerprint: Hexadecimal.encode(certificate.fingerprint),
            notAfterSeconds: certificate.notAfterSeconds)
    }
}
