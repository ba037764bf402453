import APIClient
import KubeClient
import Transport
import WebSockets
import Wire

/// Watches and logs over a WebSocket. A browser opens only six other connections to a host, for all of its tabs.
///
/// Data is in binary messages, in pieces of any size: lines of JSON, or of a log. An error is a text message with a
/// Status, because a page can't see the response to a WebSocket's request.
struct ClusterStream: Sendable {
    private static let watchMediaType = "application/vnd.kubernetes.protobuf;stream=watch"
    /// The protocol that the console chooses. A page names the key beside it.
    private static let name = "martlet"

    private enum Failure: Error { case status(Int, String) }

    let gateway: ClusterGateway
    let query: PageQuery

    func response(to request: HTTPRequest, _ upgrade: ProtocolUpgrade) -> HTTPResponse {
        var response = HTTPResponse(
            status: 101,
            headers: [
                "upgrade": "websocket", "sec-websocket-protocol": Self.name,
                "sec-websocket-accept": WebSocketKey.accept(request.headers["sec-websocket-key"] ?? ""),
            ],
            body: .stream { writer in
                try await withThrowingTaskGroup(of: Void.self) { tasks in
                    tasks.addTask { try await send(to: writer) }
                    tasks.addTask { try await Self.waitForClose(upgrade.input) }
                    try await tasks.next()
                    tasks.cancelAll()
                }
                // 1000: all is said.
                try await writer.write(WebSocketFrame(kind: .close, payload: [0x03, 0xE8]).bytes)
            })
        response.isLongRunning = true
        return response
    }

    /// Returns when the page closes the WebSocket or is gone.
    private static func waitForClose(_ input: RequestBody) async throws {
        var (frames, chunks) = (WebSocketInput(), input.chunks())
        while let bytes = try await chunks.next() {
            for case .close in try frames.parts(of: bytes) { return }
        }
    }

    private func send(to writer: any ResponseWriter) async throws {
        do {
            if query.fields.isEmpty { try await sendAll(to: writer) } else { try await sendPartial(to: writer) }
        } catch Failure.status(let code, let message) {
            try await write(Value.status(code, message), to: writer)
        } catch let error as RequestBodyError {
            let server = "\(gateway.config.host):\(gateway.config.port)"
            try await write(Value.status(502, "the connection to \(server) was lost: \(error)"), to: writer)
        }
    }

    private func write(_ status: Value, to writer: any ResponseWriter) async throws {
        try await writer.write(WebSocketFrame(kind: .text, payload: status.json).bytes)
    }

    private func sendAll(to writer: any ResponseWriter) async throws {
        let body = try await open(accept: query.accept.isEmpty ? "application/json" : query.accept, writer)
        while let bytes = try await body.next() {
            try await writer.write(WebSocketFrame(kind: .binary, payload: bytes).bytes)
        }
    }

    private func sendPartial(to writer: any ResponseWriter) async throws {
        var objects = PartialObjects(try FieldNames(parsing: query.fields))
        let body = try await open(accept: Self.watchMediaType, writer)
        var frames = WatchFrameReader()
        while let bytes = try await body.next() {
            frames.append(bytes)
            var lines: [UInt8] = []
            while let frame = try frames.next() { lines += try objects.event(Array(frame)) + [0x0A] }
            if !lines.isEmpty { try await writer.write(WebSocketFrame(kind: .binary, payload: lines).bytes) }
        }
    }

    /// Returns the response's body after an empty message, which tells the page that the cluster has accepted the stream.
    private func open(accept: String, _ writer: any ResponseWriter) async throws -> HTTPClientBody {
        let response: HTTPClientResponse
        var request = HTTPClientRequest(.get, query.target, headers: ["accept": accept])
        // Lasts until the page ends it.
        request.timeout = nil
        do throws(HTTPClientError) {
            response = try await gateway.http.send(request)
        } catch { throw Failure.status(502, gateway.text(error)) }
        guard response.status == 200 else {
            let body = try await response.body.collect(upTo: 1 << 20)
            throw Failure.status(response.status, Self.message(in: body))
        }
        try await writer.write(WebSocketFrame(kind: .binary, payload: []).bytes)
        return response.body
    }

    /// The message of a Status in JSON or protobuf.
    private static func message(in body: [UInt8]) -> String {
        guard body.first == UInt8(ascii: "{"), case .map(let status)? = try? Value(json: body),
            case .string(let message)? = status["message"]
        else { return ClusterGateway.message(in: body) }
        return message
    }
}
