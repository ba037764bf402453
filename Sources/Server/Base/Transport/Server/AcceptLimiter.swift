import Glibc
import NIOCore
import Synchronization

/// Limits the connections that a listener accepts. Must precede NIO's own handler in the listener's pipeline,
/// so add it in the listener's initializer.
///
/// Connections above the limit are closed immediately. When accepting fails, for example because no file
/// descriptors are left, it pauses before the next attempt.
package final class AcceptLimiter: ChannelInboundHandler, Sendable {
    package typealias InboundIn = any Channel

    /// Refused connections that are not closed yet. Accepting pauses above this number.
    private static let refusedMax = 64
    private static let pause = TimeAmount.milliseconds(100)

    private let connectionsMax: Int
    private let notices: ServerNotices
    /// Open connections, including refused ones.
    private let openCount = Atomic<Int>(0)

    package init(connectionsMax: Int, notices: ServerNotices) {
        self.connectionsMax = connectionsMax
        self.notices = notices
    }

    var isNearlyFull: Bool {
        min(openCount.load(ordering: .relaxed), connectionsMax) > connectionsMax - connectionsMax / 20
    }

    package func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        let connection = unwrapInboundIn(data)
        let count = openCount.add(1, ordering: .relaxed).newValue
        connection.closeFuture.whenComplete { _ in self.openCount.subtract(1, ordering: .relaxed) }
        guard count > connectionsMax else { return context.fireChannelRead(data) }
        notices.post(.connectionsRefused(connectionsMax: connectionsMax))
        connection.close(promise: nil)
        if count >= connectionsMax + Self.refusedMax { pause(context.channel) }
    }

    package func errorCaught(context: ChannelHandlerContext, error: any Error) {
        // ECONNABORTED means that the client disconnected before it was accepted, which is not an error of the
        // server.
        if let error = error as? IOError, error.errnoCode != ECONNABORTED {
            notices.post(.acceptFailed(reason: ListenError(error).reason))
            pause(context.channel)
        }
        context.fireErrorCaught(error)
    }

    private func pause(_ listener: any Channel) {
        setAccepting(false, listener)
        listener.eventLoop.scheduleTask(in: Self.pause) { self.setAccepting(true, listener) }
    }

    private func setAccepting(_ isAccepting: Bool, _ listener: any Channel) {
        // The option cannot be set on a closed listener.
        listener.setOption(.autoRead, value: isAccepting).whenFailure { _ in }
    }
}
