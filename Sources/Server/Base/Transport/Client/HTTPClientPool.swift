import Synchronization

/// Clients of many servers, each with connections of its own, so that a server that hangs does not delay others.
public final class HTTPClientPool<Server: Hashable & Sendable>: Sendable {
    private struct Clients {
        var clients: [Server: (client: HTTPClient, lastUse: Int)] = [:]
        var useCount = 0
    }

    /// Above it, the connections of the least recently used server are closed.
    private let serversMax: Int
    private let loops = HTTPClientLoops(threadCount: 1)
    private let state = Mutex(Clients())

    public init(serversMax: Int = 64) { self.serversMax = serversMax }

    /// Returns the client of a server.
    ///
    /// - Parameter configuration: Called if there is none yet.
    /// - Throws: ``TLSError/unusableIdentity(_:)`` if certificates or key can't be used.
    public func client(
        of server: Server, _ configuration: () -> HTTPClientConfiguration
    ) throws(TLSError) -> HTTPClient {
        let known = state.withLock { state in
            state.useCount += 1
            state.clients[server]?.lastUse = state.useCount
            return state.clients[server]?.client
        }
        if let known { return known }
        let client = try HTTPClient(configuration(), loops: loops)
        let surplus = state.withLock { state -> HTTPClient? in
            state.clients[server] = (client, state.useCount)
            guard state.clients.count > serversMax,
                let oldest = state.clients.min(by: { $0.value.lastUse < $1.value.lastUse })
            else { return nil }
            return state.clients.removeValue(forKey: oldest.key)?.client
        }
        surplus?.retire()
        return client
    }
}
