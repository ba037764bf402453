import Glibc
import NIOCore
import NIOPosix

/// A connection to a server through a proxy.
public protocol Tunnel: Sendable {
    /// Returns when the proxy can receive more.
    func send(_ bytes: [UInt8]) async throws(HTTPClientError)
    /// Returns the server's next bytes; nil at the end. Supports one reader.
    func next() async throws(HTTPClientError) -> [UInt8]?
    /// Also ends calls of the other methods.
    func close() async
}

/// A proxy that opens tunnels to the servers of another network.
public protocol TunnelProxy: Sendable {
    /// - Parameter authority: The server's host and port.
    func open(to authority: String, timeout: Duration) async throws(HTTPClientError) -> any Tunnel
}

extension Tunnel {
    /// Returns a socket that carries the tunnel's bytes. Closing either closes the other.
    func socket(on group: any EventLoopGroup) async throws -> Int32 {
        var ends: [Int32] = [-1, -1]
        let type = Int32(SOCK_STREAM.rawValue | SOCK_CLOEXEC.rawValue)
        do {
            guard unsafe socketpair(AF_UNIX, type, 0, &ends) == 0 else {
                throw IOError(errnoCode: errno, reason: "socketpair")
            }
            let near = try await ClientBootstrap(group: group).withConnectedSocket(ends[0]) { channel in
                channel.eventLoop.makeCompletedFuture {
                    try NIOAsyncChannel<ByteBuffer, ByteBuffer>(wrappingChannelSynchronously: channel)
                }
            }
            Task { await relay(near) }
            return ends[1]
        } catch {
            if ends[1] >= 0 { _ = Glibc.close(ends[1]) }
            await close()
            throw error
        }
    }

    /// An error on either side closes both, which the socket's user sees as the end of its connection.
    private func relay(_ near: NIOAsyncChannel<ByteBuffer, ByteBuffer>) async {
        async let receiving: Void = receive(into: near.channel)
        try? await near.executeThenClose { inbound, _ in
            for try await buffer in inbound { try await send(Array(buffer: buffer)) }
        }
        await close()
        await receiving
    }

    private func receive(into channel: any Channel) async {
        while let bytes = try? await next() {
            do { try await channel.writeAndFlush(ByteBuffer(bytes: bytes)).get() } catch { break }
        }
        channel.close(promise: nil)
    }
}
