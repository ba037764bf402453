import Joining
import NIOCore
import Transport

/// One connection that carries frames over TLS. Used on its event loop only.
final class FrameChannel: ChannelInboundHandler, @unchecked Sendable {
    typealias InboundIn = ByteBuffer
    typealias OutboundOut = ByteBuffer

    /// The user of a connection. Called on its event loop.
    protocol Owner: AnyObject {
        /// The TLS handshake is complete; the peer is not authenticated yet.
        func established(_ channel: FrameChannel)
        func received(_ frame: [UInt8], on channel: FrameChannel)
        /// The channel is writable again.
        func canWrite(_ channel: FrameChannel)
        /// The connection ended. Called once, also after ``close()``.
        func ended(_ channel: FrameChannel, because end: End)
    }

    enum End: Equatable {
        /// This side closed it.
        case closedHere
        case closedByPeer
        case tls(TLSError)
        case frameTooLarge(byteCount: Int)
    }

    /// Largest frame before the peer is authenticated.
    static let greetingBytesMax = 65_536
    /// Plaintext bytes encrypted at a time.
    static let fillBytesMax = 262_144
    private static let recordBytesMax = 16_384

    let tls: TLSSession
    private var owner: (any Owner)?
    private var reader = FrameReader(frameBytesMax: greetingBytesMax)
    private var context: ChannelHandlerContext?
    private var end: End?
    private var isClosing = false
    private let startsHandshake: Bool
    private var scratch: [UInt8] = []
    /// The last buffer for outgoing records, which is used again.
    private var spare: ByteBuffer?
    /// Address of the peer.
    private(set) var remoteAddress = "unknown"
    /// When data last arrived from the peer.
    private(set) var lastHeard = NIODeadline.now()

    /// - Parameter startsHandshake: Whether this side is TLS's client.
    init(tls: TLSSession, startsHandshake: Bool, owner: any Owner) {
        self.tls = tls
        self.startsHandshake = startsHandshake
        self.owner = owner
        tls.keepBuffers()
    }

    var isWritable: Bool { !isClosing && context?.channel.isWritable ?? false }

    /// Allows the peer to send frames of up to `bytesMax` bytes.
    func permitFrames(upTo bytesMax: Int) { reader.frameBytesMax = bytesMax }

    /// Sends frames, or parts of them, with their length prefixes. May end the connection, and may call
    /// ``Owner/canWrite(_:)``, before it returns.
    func write(plaintext: [UInt8]) {
        guard let context, !isClosing else { return }
        var ciphertext = takeBuffer()
        defer { spare = ciphertext }
        do throws(TLSError) {
            try tls.send(plaintext, output: &ciphertext)
            context.writeAndFlush(wrapOutboundOut(ciphertext), promise: nil)
        } catch {
            close(because: .tls(error))
        }
    }

    private func takeBuffer() -> ByteBuffer {
        var buffer = spare.take() ?? ByteBuffer()
        // One that still waits for the socket is left to it.
        buffer.clear(minimumCapacity: 0)
        return buffer
    }

    /// Sends one frame.
    func write(_ frame: [UInt8]) {
        var writer = FrameWriter()
        writer.append(frame)
        var plaintext: [UInt8] = []
        writer.fill(&plaintext, bytesMax: .max)
        write(plaintext: plaintext)
    }

    func close() { close(because: .closedHere) }

    private func close(because end: End) {
        guard !isClosing else { return }
        isClosing = true
        self.end = end
        guard let context else { return }
        if tls.isEstablished {
            var output = ByteBuffer()
            tls.close(&output)
            if output.readableBytes > 0 {
                context.writeAndFlush(wrapOutboundOut(output), promise: nil)
            }
        }
        context.close(promise: nil)
    }

    // MARK: The channel's side

    func handlerAdded(context: ChannelHandlerContext) {
        self.context = context
    }

    func channelActive(context: ChannelHandlerContext) {
        lastHeard = .now()
        if let address = context.remoteAddress, let host = address.ipAddress {
            remoteAddress = PeerAddress(host: host, port: address.port ?? 0).description
        }
        // The connection was closed before the channel became active.
        if isClosing { return context.close(promise: nil) }
        guard startsHandshake else { return }
        var output = ByteBuffer()
        do throws(TLSError) {
            try tls.handshake(&output)
            context.writeAndFlush(wrapOutboundOut(output), promise: nil)
        } catch {
            close(because: .tls(error))
        }
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        guard !isClosing else { return }
        lastHeard = .now()
        let wasEstablished = tls.isEstablished
        var frames: [[UInt8]] = []
        let end = decrypt(unwrapInboundIn(data), &frames)
        if tls.isEstablished && !wasEstablished { owner?.established(self) }
        for frame in frames where !isClosing { owner?.received(frame, on: self) }
        if let end { close(because: end) }
    }

    /// Frames are delivered after decryption, so that responses to them follow the handshake's own output.
    private func decrypt(_ buffer: ByteBuffer, _ frames: inout [[UInt8]]) -> End? {
        if scratch.isEmpty { scratch = [UInt8](repeating: 0, count: Self.recordBytesMax) }
        var output = takeBuffer()
        defer { spare = output }
        var tooLarge: FrameTooLarge?
        let failure = unsafe buffer.withUnsafeReadableBytes { bytes -> TLSError? in
            do throws(TLSError) {
                unsafe try tls.receive(bytes, output: &output, scratch: &scratch) { plaintext in
                    guard tooLarge == nil else { return }
                    do throws(FrameTooLarge) {
                        try reader.read(plaintext, into: &frames)
                    } catch {
                        tooLarge = error
                    }
                }
                return nil
            } catch {
                return error
            }
        }
        if output.readableBytes > 0 {
            context?.writeAndFlush(wrapOutboundOut(output), promise: nil)
        }
        if let tooLarge { return .frameTooLarge(byteCount: tooLarge.byteCount) }
        if let failure { return .tls(failure) }
        return tls.isClosedByPeer ? .closedByPeer : nil
    }

    func channelWritabilityChanged(context: ChannelHandlerContext) {
        if isWritable { owner?.canWrite(self) }
    }

    func channelInactive(context: ChannelHandlerContext) {
        self.context = nil
        isClosing = true
        let owner = self.owner
        self.owner = nil
        owner?.ended(self, because: end ?? .closedByPeer)
    }

    /// The only call that a channel gets which never became active. The context holds this handler.
    func handlerRemoved(context: ChannelHandlerContext) {
        // A name with several addresses gets a channel for each, with this one handler.
        guard self.context === context else { return }
        self.context = nil
        // For a client, the failed attempt to connect says that there is no connection.
        if !startsHandshake { channelInactive(context: context) }
    }

    func errorCaught(context: ChannelHandlerContext, error: any Error) {
        // A socket error means that the peer disconnected; channelInactive follows.
        context.close(promise: nil)
    }
}
