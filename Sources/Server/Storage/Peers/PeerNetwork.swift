public import Joining
import NIOCore
import NIOPosix
public import Transport

/// Sends and receives frames between the members of a cluster, over mutual TLS.
///
/// Frames may be lost, repeated or reordered when a connection breaks, and are never corrupted. Each member
/// keeps a connection to every member that it sends to, and ends its attempts to connect when it sends nothing more. Both sides must present a member's certificate from the
/// cluster's own CA.
public final class PeerNetwork: Sendable {
    private let group: MultiThreadedEventLoopGroup
    private let loop: PeerLoop

    /// - Parameters:
    ///   - receive: Called with a frame and the authenticated name of its sender, on the network's thread. Must
    ///     not block.
    ///   - unreachable: Called when frames to a member may be lost, because its connection broke or could not
    ///     be made. Called on the network's thread.
    /// - Throws: `TLSError` or `PKIError` if certificates or key can't be used.
    public init(
        _ configuration: PeerNetworkConfiguration,
        receive: @escaping @Sendable (_ frame: [UInt8], _ sender: String) -> Void,
        unreachable: @escaping @Sendable (UInt64) -> Void = { _ in }
    ) throws {
        let group = MultiThreadedEventLoopGroup(numberOfThreads: 1)
        do {
            loop = try PeerLoop(
                configuration, eventLoop: group.next(), receive: receive,
                unreachable: unreachable)
        } catch {
            group.shutdownGracefully { _ in }
            throw error
        }
        self.group = group
    }

    /// Starts to listen. Frames may arrive before this returns.
    ///
    /// - Returns: The address, with the port that the system chose for port 0.
    /// - Throws: `ListenError` if the address cannot be used.
    public func start() async throws(ListenError) -> PeerAddress {
        do { return try await loop.listen(group) } catch { throw ListenError(error) }
    }

    /// Queues a frame without waiting. When this returns, the frame is queued, or dropped and counted.
    ///
    /// A frame is dropped if it is empty or too large, or if the member's queue is full (``PeerLimits``).
    /// Queued frames are dropped when a connection breaks or cannot be made.
    ///
    /// - Parameter address: `HOST:PORT`. If it changes, the connection to the previous address is closed.
    public func send(_ frame: [UInt8], to member: UInt64, at address: String) {
        loop.outboxes.enqueue(frame, to: member, at: address) { loop.wake() }
    }

    /// The connected members, in ascending order.
    public var connected: [UInt64] { loop.outboxes.connected }

    public var counts: PeerCounts { loop.outboxes.counts }

    /// Closes all connections and cancels pending decisions of ``JoinServer``. Call once; later frames are
    /// dropped.
    public func shutdown() async {
        loop.outboxes.close()
        await loop.shutDown()
        do {
            try await group.shutdownGracefully()
        } catch {
            preconditionFailure("an event loop of our own could not be shut down: \(error)")
        }
    }
}
