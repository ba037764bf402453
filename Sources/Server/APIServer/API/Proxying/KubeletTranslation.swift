import APIErrors
import Authorization
import Registry
import WebSockets

/// Lets clients with the newest protocols over WebSockets reach kubelets that know only SPDY for these, as those before
/// v1.36 do.
struct KubeletTranslation: Sendable {
    /// The feature that newer kubelets declare.
    static let kubeletFeature = "ExtendWebSocketsToKubelet"

    private static let commandProtocol = "v5.channel.k8s.io"
    /// Before the name of a protocol whose bytes are in the WebSocket's messages.
    private static let tunnelPrefix = "SPDY/3.1+"

    private let handshake: WebSocketHandshake
    private let client: ClientStream
    /// The protocol that the kubelet is asked for.
    private let kubeletProtocol: String
    /// Nil for ports, whose SPDY frames the client makes itself.
    private let command: CommandStreams?
    /// What the kubelet gets.
    private let input: ByteQueue

    /// Returns nil for other protocols, which all kubelets know.
    ///
    /// - Parameter action: `exec`, `attach` or `portforward`.
    init?(_ request: APIRequest, _ client: ClientStream, _ action: String, _ query: QueryParameters) throws(APIError) {
        let names = WebSocketProtocols(request.header("sec-websocket-protocol")).names.filter { name in
            action == "portforward"
                ? name.hasPrefix(Self.tunnelPrefix) && name.hasSuffix(".k8s.io") : name == Self.commandProtocol
        }
        let codings = Dictionary(names.map { ($0, WebSocketHandshake.Coding.binary) }) { first, _ in first }
        guard let name = names.first, let handshake = try WebSocketHandshake(request, codings, standard: .binary) else {
            return nil
        }
        (self.handshake, self.client) = (handshake, client)
        if action == "portforward" {
            (command, input) = (nil, ByteQueue())
            kubeletProtocol = String((handshake.name ?? name).dropFirst(Self.tunnelPrefix.count))
        } else {
            let streams = CommandStreams(query)
            (command, input) = (streams, ByteQueue(streams.opening))
            kubeletProtocol = "v4.channel.k8s.io"
        }
    }

    /// Returns the request to the kubelet.
    func request(_ request: ForwardedRequest) -> ForwardedRequest {
        var translated = request
        translated.method = "POST"
        translated.headers.removeAll { $0.name.hasPrefix("sec-websocket-") || $0.name == "x-stream-protocol-version" }
        translated.headers.append(("x-stream-protocol-version", kubeletProtocol))
        translated.stream = ClientStream(.upgrade(to: "SPDY/3.1")) { [input] in await input.next() }
        return translated
    }

    /// Returns the response to the client.
    ///
    /// - Parameter response: Of the kubelet. An error is returned as it is.
    func response(_ response: APIResponse) -> APIResponse {
        guard response.status == 101, case .stream(let write) = response.body else { return response }
        var translated = APIResponse(
            status: 101, contentType: "", headers: handshake.headers,
            body: .stream { writer in
                let socket = WebSocketWriter(writer, .binary)
                let passing = Task { await passInput(socket) }
                defer { passing.cancel() }
                if let command {
                    let output = CommandStreams.Output(command, socket, input: input)
                    try await output.begin()
                    do { try await write(output) } catch is CommandStreams.Output.Finished {}
                    try await output.end()
                } else {
                    try await write(WebSocketBody(writer: socket))
                }
                await input.end()
                // 1000: all is said.
                try await socket.send(WebSocketFrame(kind: .close, payload: [0x03, 0xE8]))
            })
        (translated.isCompressible, translated.isLongRunning) = (false, true)
        return translated
    }

    /// Passes on what the client sends until it closes the WebSocket.
    private func passInput(_ socket: WebSocketWriter) async {
        var reader = WebSocketInput()
        var commandInput = command.map(CommandStreams.Input.init)
        do {
            while let bytes = try await client.next() {
                for part in try reader.parts(of: bytes) {
                    switch part {
                    case .data(let data, let isFirst):
                        await input.write(commandInput?.frames(data, isFirst: isFirst) ?? data)
                    case .ping(let payload):
                        try await socket.send(WebSocketFrame(kind: .pong, payload: payload))
                    case .close: return await input.end()
                    }
                }
            }
        } catch {
            // The client is gone, or sends no frames. Either way there is no more input.
        }
        await input.end()
    }
}
