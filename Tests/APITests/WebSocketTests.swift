@testable import API
import Testing
import WebSockets

@Suite("WebSockets")
struct WebSocketTests {
    @Test("prove that the server read the client's key")
    func key() {
        // The example of RFC 6455, 1.3.
        #expect(WebSocketKey.accept("dGhlIHNhbXBsZSBub25jZQ==") == "s3pPLMBiTxaQ9kYGzzhZRbK+xOo=")
    }

    @Test("write the length of a message in as few bytes as it needs", arguments: [(125, 2), (126, 4), (65_536, 10)])
    func lengths(count: Int, head: Int) {
        let frame = WebSocketFrame(kind: .binary, payload: [UInt8](repeating: 7, count: count))
        #expect(frame.bytes.count == head + count)
    }

    /// A frame as clients send it.
    private func masked(_ kind: UInt8, _ payload: [UInt8]) -> [UInt8] {
        let mask: [UInt8] = [1, 2, 3, 4]
        return [0x80 | kind, 0x80 | UInt8(payload.count)] + mask + payload.enumerated().map { $1 ^ mask[$0 % 4] }
    }

    @Test("read frames that arrive in pieces")
    func pieces() throws {
        var reader = WebSocketInput()
        let ping = masked(9, [104, 105, 33, 33, 33])
        for byte in ping.dropLast() { #expect(try reader.parts(of: [byte]).isEmpty) }
        #expect(
            try reader.parts(of: ping.suffix(1) + masked(8, [3, 232])) == [
                .ping([104, 105, 33, 33, 33]), .close([3, 232]),
            ])
        #expect(try reader.parts(of: []).isEmpty)
    }

    @Test("refuse control frames that are large, and frames without a mask or of an unknown kind")
    func refused() {
        let large: [UInt8] = [0x89, 0xFF, 0xFF, 0xFF, 0xFF, 0xFF, 0xFF, 0xFF, 0xFF, 0xFF, 0, 0, 0, 0]
        for bytes in [large, [0x82, 0x01, 0x00], [0x83, 0x80, 0, 0, 0, 0]] {
            var reader = WebSocketInput()
            #expect(throws: WebSocketInput.Malformed.self) { try reader.parts(of: bytes) }
        }
    }

    @Test("pass on the bytes of a message of any size as they arrive")
    func large() throws {
        var reader = WebSocketInput()
        let head: [UInt8] = [0x82, 0xFF, 0xFF, 0xFF, 0xFF, 0xFF, 0xFF, 0xFF, 0xFF, 0xFF, 0, 0, 0, 0]
        #expect(try reader.parts(of: head + [7]) == [.data([7], isFirst: true)])
    }

    @Test("have a token among their protocols")
    func token() {
        let protocols = WebSocketProtocols("a, base64url.bearer.authorization.k8s.io.dG9rZW4 ,b")
        #expect(protocols.names == ["a", "b"])
        #expect(protocols.encodedTokens == ["dG9rZW4"])
    }
}
