import NIOCore
import NIOPosix
public import Transport

/// Holds a port for a server that has no certificate yet. Connections are not accepted.
public struct PortReservation: Sendable {
    private let channel: any Channel

    public init(host: String, port: Int) async throws(ListenError) {
        do {
            channel = try await ServerBootstrap(group: MultiThreadedEventLoopGroup.singleton)
                .serverChannelOption(.socketOption(.so_reuseaddr), value: 1)
                .serverChannelOption(.autoRead, value: false)
                .bind(host: host, port: port).get()
        } catch { throw ListenError(error) }
    }

    /// Returns when the port can be bound again.
    public func release() async throws { try await channel.close() }
}
