import Encodings
import WebSockets

/// Sends whole frames, one after the other, for the tasks that share a WebSocket.
actor WebSocketWriter {
    private let writer: any BodyWriter
    private let coding: WebSocketHandshake.Coding
    private var isWriting = false
    private var waiting: [CheckedContinuation<Void, Never>] = []

    init(_ writer: any BodyWriter, _ coding: WebSocketHandshake.Coding) {
        (self.writer, self.coding) = (writer, coding)
    }

    /// Sends a message.
    func send(_ bytes: [UInt8]) async throws {
        switch coding {
        case .text: try await send(WebSocketFrame(kind: .text, payload: bytes))
        case .binary: try await send(WebSocketFrame(kind: .binary, payload: bytes))
        case .base64: try await send(WebSocketFrame(kind: .text, payload: Array(Base64.encode(bytes).utf8)))
        }
    }

    func send(_ frame: WebSocketFrame) async throws {
        while isWriting { await withCheckedContinuation { waiting.append($0) } }
        isWriting = true
        defer {
            isWriting = false
            if !waiting.isEmpty { waiting.removeFirst().resume() }
        }
        try await writer.write(frame.bytes)
    }

    /// Answers the client's pings until it closes the connection.
    func answer(_ client: ClientStream) async {
        var reader = WebSocketInput()
        do {
            while let bytes = try await client.next() {
                for part in try reader.parts(of: bytes) {
                    switch part {
                    case .ping(let payload): try await send(WebSocketFrame(kind: .pong, payload: payload))
                    case .close(let payload): return try await send(WebSocketFrame(kind: .close, payload: payload))
                    case .data: break
                    }
                }
            }
        } catch {
            // The client is gone, or says what no client should. Either way nobody listens.
            return
        }
    }
}

/// Makes a message of each part of a body.
struct WebSocketBody: BodyWriter {
    let writer: WebSocketWriter

    func write(_ bytes: [UInt8]) async throws { try await writer.send(bytes) }
}
