import SPDY
import WebSockets

/// What a client sends over a WebSocket.
func feedWebSocket(_ input: [UInt8]) {
    promiseSameInPieces(input, WebSocketInput()) { reader, bytes in
        try reader.parts(of: bytes).flatMap { part -> [WebSocketInput.Part] in
            guard case .data(let data, let isFirst) = part else { return [part] }
            return data.indices.map { .data([data[$0]], isFirst: isFirst && $0 == 0) }
        }
    }
}

/// What a kubelet sends over SPDY.
func feedSPDY(_ input: [UInt8]) {
    promiseSameInPieces(input, SPDYFrameReader()) { reader, bytes in
        try reader.parts(of: bytes).flatMap { part -> [SPDYFrameReader.Part] in
            guard case .data(let data, let stream) = part else { return [part] }
            return data.map { .data([$0], stream: stream) }
        }
    }
}

/// Traps unless bytes give the same parts, or are rejected, however they arrive.
///
/// - Parameter read: Returns data as one part for each byte.
private func promiseSameInPieces<Reader, Part: Equatable>(
    _ input: [UInt8], _ fresh: Reader, read: (inout Reader, [UInt8]) throws -> [Part]
) {
    func parts(pieceBytes: Int) -> [Part]? {
        var reader = fresh
        do {
            return try stride(from: 0, to: input.count, by: pieceBytes).flatMap {
                try read(&reader, Array(input[$0..<min($0 + pieceBytes, input.count)]))
            }
        } catch { return nil }
    }
    let whole = parts(pieceBytes: max(1, input.count))
    for pieceBytes in [1, 7] {
        promise(parts(pieceBytes: pieceBytes) == whole, "frames in pieces of \(pieceBytes) bytes are read as others")
    }
}
