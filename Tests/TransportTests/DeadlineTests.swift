import NIOCore
import NIOEmbedded
import Testing
@testable import Transport

/// One connection on an event loop whose clock advances only when a test moves it.
private struct Client {
    private let clock = EmbeddedEventLoop()
    private let channel: EmbeddedChannel

    init(
        tls: TLSConfiguration? = nil, timeLimit: Duration? = nil,
        _ respond: @escaping @Sendable (HTTPRequest) async -> HTTPResponse = { _ in .text("x") }
    )
        throws
    {
        let loop = ServerLoop(
            eventLoop: clock, tls: try tls.map { try ServerTLS($0) },
            limits: ServerLimits(),
            handler: Closure(timeLimit: timeLimit, respond))
        channel = EmbeddedChannel(handler: Connection(loop: loop), loop: clock)
        try channel.connect(to: SocketAddress(ipAddress: "127.0.0.1", port: 1)).wait()
    }

    var isConnected: Bool { channel.isActive }

    func say(_ text: String) throws { try channel.writeInbound(ByteBuffer(string: text)) }

    func pass(seconds: Int64) { clock.advanceTime(by: .seconds(seconds)) }

    /// All that the server has said since this was last asked.
    func answers() throws -> String {
        clock.run()
        var text = ""
        while let bytes = try channel.readOutbound(as: ByteBuffer.self) {
            text += String(buffer: bytes)
        }
        return text
    }
}

/// Times are those of ``ServerLimits``; a deadline that has passed is noticed within 5 s.
@Suite("A connection's deadlines")
struct DeadlineTests {
    private let request = "GET / HTTP/1.1\r\nHost: x\r\n\r\n"

    @Test("A client that asks for nothing is sent away after 90 s")
    func idle() throws {
        let client = try Client()
        client.pass(seconds: 89)
        #expect(client.isConnected)
        client.pass(seconds: 6)
        #expect(!client.isConnected)
    }

    @Test("Each answer gives it another 90 s")
    func busy() throws {
        let client = try Client()
        for _ in 0..<3 {
            client.pass(seconds: 89)
            try client.say(request)
            #expect(try client.answers().hasSuffix("\r\n\r\nx"))
        }
        client.pass(seconds: 89)
        #expect(client.isConnected)
        client.pass(seconds: 6)
        #expect(!client.isConnected)
    }

    @Test("A head must be complete 32 s after its first byte, however often another comes")
    func slowHead() throws {
        let client = try Client()
        try client.say("GET / HTTP/1.1\r\nX: ")
        for _ in 0..<31 {
            client.pass(seconds: 1)
            try client.say("x")
        }
        #expect(client.isConnected)
        client.pass(seconds: 6)
        #expect(!client.isConnected)
    }

    @Test("A request may take its time")
    func slowHandler() throws {
        let (gate, opening) = AsyncStream<Void>.makeStream()
        let client = try Client { _ in
            for await _ in gate {}
            return .text("done")
        }
        try client.say(request)
        client.pass(seconds: 3_600)
        #expect(try client.answers() == "")
        #expect(client.isConnected)
        opening.finish()
        #expect(try client.answers().hasSuffix("\r\n\r\ndone"))
    }

    @Test("A client whose time is up is told so, its handler is cancelled, and the connection stays")
    func timeLimit() async throws {
        let (cancelled, cancel) = AsyncStream<Void>.makeStream()
        let client = try Client(timeLimit: .seconds(60)) { request in
            if request.target == "/fast" { return .text("done") }
            await withTaskCancellationHandler {
                for await _ in AsyncStream<Void>.makeStream().stream {}
            } onCancel: {
                cancel.finish()
            }
            return .text("too late")
        }
        try client.say(request)
        client.pass(seconds: 59)
        #expect(try client.answers() == "")
        client.pass(seconds: 2)
        let answer = try client.answers()
        #expect(answer.hasPrefix("HTTP/1.1 504 Gateway Timeout\r\n"))
        #expect(answer.hasSuffix("\r\n\r\ntime is up"))
        for await _ in cancelled {}
        try client.say("GET /fast HTTP/1.1\r\nHost: x\r\n\r\n")
        #expect(try client.answers().hasSuffix("\r\n\r\ndone"))
    }

    @Test("A body that never ends does not keep its handler, nor its connection")
    func endlessBody() async throws {
        let (ended, end) = AsyncStream<Void>.makeStream()
        let client = try Client(timeLimit: .seconds(60)) { request in
            defer { end.finish() }
            return await .echo(request)
        }
        try client.say("POST / HTTP/1.1\r\nHost: x\r\nContent-Length: 50000\r\n\r\n")
        for _ in 0..<61 {
            client.pass(seconds: 1)
            try client.say("x")
        }
        #expect(try client.answers().hasPrefix("HTTP/1.1 504"))
        for await _ in ended {}
        for _ in 0..<30 {
            client.pass(seconds: 1)
            try client.say("x")
        }
        #expect(client.isConnected)
        client.pass(seconds: 6)
        #expect(!client.isConnected)
    }

    @Test("An answer that has begun breaks off when the time is up; one from a feed goes on")
    func timeLimitOfStreams() throws {
        let feed = ScriptedFeed(.bytes(Array("event".utf8)))
        let client = try Client(timeLimit: .seconds(60)) { request in
            if request.target == "/watch" { return HTTPResponse(status: 200, body: .feed(feed)) }
            return HTTPResponse(
                status: 200,
                body: .stream { writer in
                    try await writer.write(Array("piece".utf8))
                    for await _ in AsyncStream<Void>.makeStream().stream {}
                })
        }
        try client.say("GET /watch HTTP/1.1\r\nHost: x\r\n\r\n")
        client.pass(seconds: 3_600)
        #expect(try client.answers().hasSuffix("event\r\n"))
        feed.put(.end)
        #expect(try client.answers() == "0\r\n\r\n")
        try client.say(request)
        #expect(try client.answers().hasSuffix("piece\r\n"))
        client.pass(seconds: 61)
        #expect(try !client.answers().contains("0\r\n\r\n"))
        #expect(!client.isConnected)
    }

    @Test("Frames without a request do not keep an HTTP/2 connection, nor does a head without an end")
    func idleHTTP2() throws {
        let harness = DriverHarness(.http2) { _ in .text("x") }
        harness.receive(HTTP2ConnectionTests.preface)
        let phase = harness.phase
        harness.receive(Frame(.ping, 0, [UInt8](repeating: 1, count: 8)).bytes)
        #expect(harness.phase == phase)
        harness.receive(HTTP2ConnectionTests.request(1))
        _ = harness.output()
        #expect(harness.phase != phase)
        // A HEADERS frame without END_HEADERS.
        harness.receive(Frame(.headers, 3, flags: 0, []).bytes)
        guard case .reading = harness.phase else {
            Issue.record("\(String(describing: harness.phase))")
            return
        }
    }

    @Test("A client that does not shake hands is sent away after 32 s")
    func handshake() throws {
        let client = try Client(tls: TestIdentity.server())
        client.pass(seconds: 31)
        #expect(client.isConnected)
        client.pass(seconds: 6)
        #expect(!client.isConnected)
    }
}
