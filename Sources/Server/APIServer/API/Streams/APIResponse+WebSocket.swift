import APIErrors
import Authorization
import Registry
import WebSockets

// Watches and logs over a WebSocket, as browsers and some client libraries ask for them.

extension APIResponse {
    /// The subprotocols of a log.
    private static let logCodings: [String: WebSocketHandshake.Coding] = [
        "binary.k8s.io": .binary, "base64.binary.k8s.io": .base64,
    ]

    /// Returns the same events or the same log as messages of a WebSocket, if the request asks for one.
    func overWebSocket(_ request: APIRequest, _ target: RequestTarget) throws(APIError) -> APIResponse {
        guard status == 200 else { return self }
        if case .watch(let feed) = body {
            guard let handshake = try WebSocketHandshake(request, nil, standard: .text) else { return self }
            guard contentType.hasPrefix("application/json") else {
                throw .badRequest("a watch over a WebSocket needs application/json in the header field Accept")
            }
            var response = handshake.response(to: request) { socket in try await feed.send(to: socket) }
            response.delivery = delivery
            return response
        }
        guard target.subresource == "log",
            let handshake = try WebSocketHandshake(request, Self.logCodings, standard: .binary)
        else { return self }
        let body = body
        return handshake.response(to: request) { socket in
            switch body {
            case .bytes(let bytes): try await socket.send(bytes)
            case .stream(let write): try await write(WebSocketBody(writer: socket))
            case .watch: break  // Has been handled above.
            }
        }
    }
}

extension WebSocketHandshake {
    /// Accepts the WebSocket, sends what `send` has for the client, and says farewell.
    fileprivate func response(
        to request: APIRequest, send: @escaping @Sendable (WebSocketWriter) async throws -> Void
    ) -> APIResponse {
        let client = request.stream()
        let coding = coding
        var response = APIResponse(
            status: 101, contentType: "", headers: headers,
            body: .stream { writer in
                let socket = WebSocketWriter(writer, coding)
                let answers = Task { if let client { await socket.answer(client) } }
                defer { answers.cancel() }
                try await send(socket)
                // 1000: all is said.
                try await socket.send(WebSocketFrame(kind: .close, payload: [0x03, 0xE8]))
            })
        (response.isCompressible, response.isLongRunning) = (false, true)
        return response
    }
}

extension WatchFeed {
    /// Sends each event as a message until the watch ends.
    fileprivate func send(to socket: WebSocketWriter) async throws {
        let bell = Bell()
        onWake { bell.ring() }
        while true {
            switch next(isCopied: true) {
            case .bytes(let bytes):
                for event in bytes.split(separator: UInt8(ascii: "\n")) { try await socket.send(Array(event) + [0x0A]) }
            case .wait: await bell.wait()
            case .end, .broken: return
            }
            if Task.isCancelled { return stop() }
        }
    }
}
