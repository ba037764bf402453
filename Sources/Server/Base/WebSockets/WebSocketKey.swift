import Encodings
import PKI

/// The key of a client's request for a WebSocket (RFC 6455, 4.2.2).
public enum WebSocketKey {
    /// Returns the value of `Sec-WebSocket-Accept`, which proves that the server read the key.
    public static func accept(_ key: String) -> String {
        Base64.encode(SHA1.digest(Array((key + "258EAFA5-E914-47DA-95CA-C5AB0DC85B11").utf8)))
    }
}
