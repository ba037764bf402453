import NIOCore
import NIOPosix
import Testing
import Transport

@Suite("A request's timeout")
struct ClientTimeoutTests {
    /// Sends the beginning of a response, and never the rest.
    private final class Stalling: ChannelInboundHandler, Sendable {
        typealias InboundIn = ByteBuffer
        typealias OutboundOut = ByteBuffer

        private let beginning: String

        init(_ beginning: String) { self.beginning = beginning }

        func channelRead(context: ChannelHandlerContext, data: NIOAny) {
            context.writeAndFlush(wrapOutboundOut(ByteBuffer(string: beginning)), promise: nil)
        }
    }

    @Test(
        "ends the wait for the head and for the body",
        arguments: ["", "HTTP/1.1 200 OK\r\ncontent-length: 9\r\n\r\nab"])
    func stalled(beginning: String) async throws {
        let server = try await ServerBootstrap(group: MultiThreadedEventLoopGroup.singleton)
            .childChannelInitializer { $0.pipeline.addHandler(Stalling(beginning)) }
            .bind(host: "127.0.0.1", port: 0).get()
        let port = try #require(server.localAddress?.port)
        let client = try HTTPClient(HTTPClientConfiguration(host: "127.0.0.1", port: port, tls: nil))
        var request = HTTPClientRequest(.get, "/")
        request.timeout = .milliseconds(200)
        let error = await #expect(throws: (any Error).self) { try await client.send(request).body.collect(upTo: 100) }
        if beginning.isEmpty { #expect(error as? HTTPClientError == .timedOut(.milliseconds(200))) }
        await client.shutdown()
        try await server.close()
    }
}
