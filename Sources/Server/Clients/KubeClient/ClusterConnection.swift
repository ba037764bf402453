import Posix
import Synchronization
public import Transport

/// Sends requests to the server of a kubeconfig, as its user.
public final class ClusterConnection: Sendable {
    /// The clients with one certificate, which are created when they are needed.
    private struct Clients {
        /// Empty for the certificate that the kubeconfig was loaded with.
        var certificatePEM: [UInt8] = []
        var pooled: HTTPClient?
        var streams: HTTP2Pool?
    }

    /// They last as long as the process, so a request that a command has abandoned can still end.
    private static let commandLoops: HTTPClientLoops = HTTPClientLoops(threadCount: 1)

    public let config: Kubeconfig
    private let configuration: HTTPClientConfiguration
    private let loops: HTTPClientLoops
    private let prefersHTTP2: Bool
    private let clients: Mutex<Clients>

    /// - Parameter loops: May be shared with other connections.
    /// - Throws: `TLSError` if the certificates or the key are invalid.
    public init(
        _ config: Kubeconfig, userAgent: String, connectTimeout: Duration? = nil,
        loops: HTTPClientLoops = HTTPClientLoops(threadCount: 1)
    ) throws(TLSError) {
        var configuration: HTTPClientConfiguration = config.configuration
        configuration.headers.add("user-agent", userAgent)
        if let connectTimeout { configuration.connectTimeout = connectTimeout }
        self.config = config
        self.configuration = configuration
        self.loops = loops
        prefersHTTP2 = false
        clients = Mutex(Clients(pooled: try HTTPClient(configuration, loops: loops)))
    }

    /// For commands: a few HTTP/2 connections carry all requests. With a server that has only HTTP/1.1, it uses at most
    /// half of the files that the process may open.
    ///
    /// - Throws: `TLSError` if the certificates or the key are invalid.
    public init(ofCommandWith config: Kubeconfig, userAgent: String) throws(TLSError) {
        var configuration: HTTPClientConfiguration = config.configuration
        configuration.headers.add("user-agent", userAgent)
        configuration.connectionsMax = min(configuration.connectionsMax, OpenFiles.raiseLimit() / 2)
        self.config = config
        self.configuration = configuration
        loops = Self.commandLoops
        prefersHTTP2 = true
        clients = Mutex(Clients(pooled: try HTTPClient(configuration, loops: Self.commandLoops)))
    }

    /// Has the settings and event loops of `other`, but sends its requests over an HTTP/2 connection of its own, and
    /// opens another only when that is full, as Kubernetes' clients do. Uploads still use HTTP/1.1.
    public init(multiplexedLike other: ClusterConnection) {
        config = other.config
        configuration = other.configuration
        loops = other.loops
        prefersHTTP2 = true
        clients = Mutex(Clients())
    }

    /// Closes its connections. One that was created for HTTP/1.1 also ends the event loops, and with them the connections
    /// of all that share them: call only one of those.
    public func shutdown() async {
        guard !prefersHTTP2 else {
            let last: Clients = clients.withLock { $0 }
            last.pooled?.retire()
            await last.streams?.close()
            return
        }
        if let pooled = clients.withLock({ $0.pooled }) { await pooled.shutdown() } else { await loops.shutdown() }
    }

    /// Sends a request, and sends it again if the response is 401 and there is a new credential.
    ///
    /// - Parameter request: Its target follows the path of the server's URL.
    public func send(
        _ request: HTTPClientRequest, _ upload: HTTPClientUpload? = nil
    ) async throws(HTTPClientError) -> HTTPClientResponse {
        try await config.send(request, mayRepeat: upload == nil, status: \HTTPClientResponse.status) {
            request, credential throws(HTTPClientError) in
            // Only the other client follows redirects.
            if prefersHTTP2, upload == nil,
                let response = try await client(\.streams, for: credential, HTTP2Pool.init).send(request),
                !request.isRedirected(by: response.status)
            {
                return response
            }
            let pooled = try client(\.pooled, for: credential, HTTPClient.init(_:loops:))
            guard let upload else { return try await pooled.send(request) }
            return try await pooled.send(request, upload)
        }
    }

    /// A new certificate needs new connections. The server closes an old multiplexed one when it is idle.
    private func client<Client: Sendable>(
        _ kind: any WritableKeyPath<Clients, Client?> & Sendable, for credential: ClientCredential,
        _ make: (HTTPClientConfiguration, HTTPClientLoops) throws(TLSError) -> Client
    ) throws(HTTPClientError) -> Client {
        try clients.withLock { clients throws(HTTPClientError) in
            let isCurrent = clients.certificatePEM == credential.certificatePEM
            if isCurrent, let client = clients[keyPath: kind] { return client }
            let client: Client
            do throws(TLSError) { client = try make(credential.certifying(configuration), loops) } catch {
                throw .tls(error)
            }
            if !isCurrent {
                clients.pooled?.retire()
                clients = Clients(certificatePEM: credential.certificatePEM)
            }
            clients[keyPath: kind] = client
            return client
        }
    }
}
