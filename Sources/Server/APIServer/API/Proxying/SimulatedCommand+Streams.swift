import APIErrors
import Kubernetes
import SPDY
import WebSockets
import Wire

// Sends a command's result as a kubelet does, over a WebSocket or SPDY. The client's input is discarded.
extension SimulatedCommand {
    private static let spdyProtocol = "v4.channel.k8s.io"
    private static let webSocketProtocols: [String: WebSocketHandshake.Coding] = [
        "v5.channel.k8s.io": .binary, spdyProtocol: .binary,
    ]

    /// - Throws: 400 if the client does not ask for a supported protocol.
    func response(to request: APIRequest, _ streams: CommandStreams) throws(APIError) -> APIResponse {
        guard let client = request.stream(), case .upgrade(let name) = client.kind else {
            throw .badRequest("Upgrade request required")
        }
        var response: APIResponse
        if let handshake = try WebSocketHandshake(request, Self.webSocketProtocols, standard: .binary) {
            response = APIResponse(
                status: 101, contentType: "", headers: handshake.headers,
                body: .stream { try await send(streams, overWebSocket: WebSocketWriter($0, .binary), client) })
        } else if name.uppercased() == "SPDY/3.1",
            request.header("x-stream-protocol-version").contains(Self.spdyProtocol)
        {
            response = APIResponse(
                status: 101, contentType: "",
                headers: [("upgrade", "SPDY/3.1"), ("x-stream-protocol-version", Self.spdyProtocol)],
                body: .stream { try await send(streams, overSPDY: $0, client) })
        } else {
            throw .badRequest("commands on simulated nodes need a WebSocket or SPDY/3.1 with \(Self.spdyProtocol)")
        }
        response.isCompressible = false
        response.isLongRunning = true
        return response
    }

    /// What the client receives on each of its channels, in order.
    private func output(_ streams: CommandStreams) -> [(channel: CommandStreams.Channel, bytes: [UInt8])] {
        let hasTerminal = streams.channels.contains(.resize)
        let all: [(channel: CommandStreams.Channel, bytes: [UInt8])] = [
            (.stdout, Array((hasTerminal ? (stdout + stderr).replacing("\n", with: "\r\n") : stdout).utf8)),
            (.stderr, Array(stderr.utf8)), (.error, ObjectCodec.encode(status.tree, .json)),
        ]
        return all.filter { streams.channels.contains($0.channel) }
    }

    private func send(
        _ streams: CommandStreams, overWebSocket socket: WebSocketWriter, _ client: ClientStream
    ) async throws {
        for (channel, bytes) in output(streams) { try await socket.send([channel.rawValue] + bytes) }
        try await socket.send(WebSocketFrame(kind: .close, payload: [0x03, 0xE8]))
        // Closing a connection with unread input could discard the output.
        var reader = WebSocketInput()
        while let bytes = try await client.next() {
            for case .close in try reader.parts(of: bytes) { return }
        }
    }

    /// Kubernetes' client opens its streams in the order of ``CommandStreams/channels``, so their compressed headers need
    /// not be read. It closes the connection when it has the output.
    private func send(_ streams: CommandStreams, overSPDY writer: any BodyWriter, _ client: ClientStream) async throws {
        var reader = SPDYFrameReader()
        var openCount = 0
        while let bytes = try await client.next() {
            for part in try reader.parts(of: bytes) {
                if case .ping(let payload) = part { try await writer.write(SPDYFrames.pong(payload)) }
                guard case .opened(let stream) = part else { continue }
                try await writer.write(SPDYFrames.reply(to: stream, isFirst: openCount == 0))
                openCount += 1
                guard openCount == streams.channels.count else { continue }
                for (channel, bytes) in output(streams) {
                    guard let stream = streams.stream(channel) else { continue }
                    if !bytes.isEmpty { try await writer.write(SPDYFrames.data(bytes, stream: stream)) }
                    try await writer.write(SPDYFrames.data([], stream: stream, isLast: true))
                }
            }
        }
    }
}
