import NIOConcurrencyHelpers
import NIOCore

/// Asks an HTTP proxy to connect a channel with a server (`CONNECT`).
///
/// The handlers behind it see an active channel as soon as the proxy has agreed, and nothing of the proxy. If it does not
/// agree in time, the channel is closed.
final class ProxyTunnel: ChannelInboundHandler, RemovableChannelHandler, Sendable {
    typealias InboundIn = ByteBuffer
    typealias InboundOut = ByteBuffer
    typealias OutboundOut = ByteBuffer

    private struct State {
        var parser: HTTP1Parser
        var received: [UInt8] = []
        var isOpen = false
        var failure: String?
    }

    private enum Answer {
        /// More bytes are needed.
        case incomplete
        /// The proxy has connected the channel. The bytes after its response are the server's.
        case connected([UInt8])
        case refused(String)
    }

    private static let headBytesMax = 16_384

    private let request: [UInt8]
    private let timeout: TimeAmount
    private let state: NIOLockedValueBox<State>

    /// - Parameter authority: The server's host and port.
    init(to authority: String, through proxy: HTTPProxy, timeout: Duration) {
        var headers: HTTPHeaders = ["host": authority]
        if let authorization = proxy.authorization { headers.add("proxy-authorization", authorization) }
        request = HTTP1Writer.request("CONNECT", authority, headers, body: [])
        self.timeout = TimeAmount(timeout)
        var parser = HTTP1Parser(.responses, headBytesMax: Self.headBytesMax)
        parser.isBodyless = true
        state = NIOLockedValueBox(State(parser: parser))
    }

    /// Why the proxy has not connected the channel; nil if it has, or if the connection ended.
    var failure: String? { state.withLockedValue { $0.failure } }

    func channelActive(context: ChannelHandlerContext) {
        context.writeAndFlush(wrapOutboundOut(ByteBuffer(bytes: request)), promise: nil)
        let channel = context.channel
        context.eventLoop.scheduleTask(in: timeout) { [weak self] in
            guard let self, self.fail("the proxy does not answer in time") else { return }
            channel.close(promise: nil)
        }
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        let bytes = Array(buffer: unwrapInboundIn(data))
        switch state.withLockedValue({ Self.receive(bytes, &$0) }) {
        case .incomplete: return
        case .connected(let rest):
            context.fireChannelActive()
            if !rest.isEmpty { context.fireChannelRead(wrapInboundOut(ByteBuffer(bytes: rest))) }
            context.pipeline.syncOperations.removeHandler(context: context, promise: nil)
        case .refused(let reason):
            _ = fail(reason)
            context.close(promise: nil)
        }
    }

    private static func receive(_ bytes: [UInt8], _ state: inout State) -> Answer {
        state.received += bytes
        let input = state.received
        var offset = 0
        do throws(HTTP1Error) {
            while let event = try state.parser.next(input.span, &offset) {
                // Responses with a status below 200 come before the one that counts.
                guard case .head(let head) = event, case .status(let status) = head.startLine, status >= 200 else {
                    continue
                }
                guard status < 300 else { return .refused("the proxy answers with the status \(status)") }
                state.isOpen = true
                return .connected(Array(input[offset...]))
            }
        } catch { return .refused("the proxy's answer is not HTTP") }
        state.received.removeFirst(offset)
        return .incomplete
    }

    /// Returns false if the tunnel is open, or has failed before.
    private func fail(_ reason: String) -> Bool {
        state.withLockedValue { state in
            guard !state.isOpen, state.failure == nil else { return false }
            state.failure = reason
            return true
        }
    }
}
