import APIErrors
import WebSockets

/// The server's part of a WebSocket's opening (RFC 6455, 4.2).
struct WebSocketHandshake: Sendable, Equatable {
    /// How messages carry bytes.
    enum Coding: Sendable, Equatable { case text, binary, base64 }

    /// The subprotocol that both sides use; nil if the client asks for none.
    var name: String?
    var coding: Coding
    /// Proves that the server read the client's key.
    var accept: String

    /// Returns nil if the request asks for no WebSocket.
    ///
    /// - Parameters:
    ///   - codings: The subprotocols to choose from; nil to accept any one as text.
    ///   - standard: The coding of a client that names no subprotocol.
    init?(
        _ request: APIRequest, _ codings: [String: Coding]?, standard: Coding
    ) throws(APIError) {
        guard case .upgrade(let other)? = request.stream()?.kind, other.lowercased() == "websocket" else { return nil }
        guard request.header("sec-websocket-version") == "13", !request.header("sec-websocket-key").isEmpty else {
            throw .badRequest("a WebSocket needs the header fields Sec-WebSocket-Version: 13 and Sec-WebSocket-Key")
        }
        let names = WebSocketProtocols(request.header("sec-websocket-protocol")).names
        let known = names.first { codings?[$0] != nil }
        if let codings, known == nil, !names.isEmpty {
            throw .badRequest(
                "the WebSocket's protocols \(names.joined(separator: ", ")) are not served here, only "
                    + codings.keys.sorted().joined(separator: ", "))
        }
        name = known ?? names.first
        coding = known.flatMap { codings?[$0] } ?? standard
        accept = WebSocketKey.accept(request.header("sec-websocket-key"))
    }

    /// The response without its body.
    var headers: [(name: String, value: String)] {
        var fields = [(name: "upgrade", value: "websocket"), (name: "sec-websocket-accept", value: accept)]
        if let name { fields.append((name: "sec-websocket-protocol", value: name)) }
        return fields
    }
}
