import KubeClient
import Transport
import WebSockets
import Wire

/// A command in a pod. The page speaks Kubernetes' own protocol with the node, which the console does not read.
struct PodTerminal: Sendable {
    private static let fields = ["sec-websocket-key", "sec-websocket-version"]

    let gateway: ClusterGateway
    let target: String

    func response(to request: HTTPRequest, _ upgrade: ProtocolUpgrade) async -> HTTPResponse {
        var headers = HTTPHeaders()
        for name in Self.fields { if let value = request.headers[name] { headers.add(name, value) } }
        let names = AccessCheck.protocols(request.headers).filter { !$0.hasPrefix(AccessCheck.keyProtocol) }
        headers.add("sec-websocket-protocol", names.joined(separator: ", "))
        let outgoing = HTTPClientRequest(.get, target, headers: headers)
        let upload = HTTPClientUpload(.upgrade(to: "websocket"), next: upgrade.input.reader())
        let answer: HTTPClientResponse
        do throws(HTTPClientError) { answer = try await gateway.http.send(outgoing, upload) } catch {
            return refusal(request, names, Value.status(502, gateway.text(error)).json)
        }
        guard answer.status == 101 else {
            do throws(RequestBodyError) {
                return refusal(request, names, try await answer.body.collect(upTo: 1 << 20))
            } catch { return refusal(request, names, Value.status(answer.status, "\(error)").json) }
        }
        var accepted: HTTPHeaders = ["upgrade": "websocket"]
        for name in ["sec-websocket-accept", "sec-websocket-protocol"] {
            if let value = answer.headers[name] { accepted.add(name, value) }
        }
        let body = answer.body
        return Self.upgraded(accepted) { writer in
            while let bytes = try await body.next() { try await writer.write(bytes) }
        }
    }

    /// Opens the WebSocket to say why there is no terminal: a page can't see another response.
    private func refusal(_ request: HTTPRequest, _ names: [String], _ status: [UInt8]) -> HTTPResponse {
        let headers: HTTPHeaders = [
            "upgrade": "websocket", "sec-websocket-protocol": names.first ?? "",
            "sec-websocket-accept": WebSocketKey.accept(request.headers["sec-websocket-key"] ?? ""),
        ]
        return Self.upgraded(headers) { writer in
            try await writer.write(WebSocketFrame(kind: .text, payload: status).bytes)
            try await writer.write(WebSocketFrame(kind: .close, payload: [0x03, 0xE8]).bytes)
        }
    }

    private static func upgraded(
        _ headers: HTTPHeaders, _ body: @escaping @Sendable (any ResponseWriter) async throws -> Void
    ) -> HTTPResponse {
        var response = HTTPResponse(status: 101, headers: headers, body: .stream(body))
        response.isLongRunning = true
        return response
    }
}
