import Synchronization
public import Transport

/// Sends requests to the server of a kubeconfig, as its user.
public final class ClusterConnection: Sendable {
    private struct Client {
        let http: HTTPClient
        /// Empty for the certificate that the kubeconfig was loaded with.
        let certificatePEM: [UInt8]
    }

    public let config: Kubeconfig
    private let configuration: HTTPClientConfiguration
    private let loops: HTTPClientLoops
    private let client: Mutex<Client>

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
        client = Mutex(Client(http: try HTTPClient(configuration, loops: loops), certificatePEM: []))
    }

    /// Closes all connections and ends the event loops. Must be called once.
    public func shutdown() async { await client.withLock { $0.http }.shutdown() }

    /// Sends a request, and sends it again if the response is 401 and there is a new credential.
    ///
    /// - Parameter request: Its target follows the path of the server's URL.
    public func send(
        _ request: HTTPClientRequest, _ upload: HTTPClientUpload? = nil
    ) async throws(HTTPClientError) -> HTTPClientResponse {
        try await config.send(request, mayRepeat: upload == nil, status: \HTTPClientResponse.status) {
            request, credential throws(HTTPClientError) in
            let http: HTTPClient
            do throws(TLSError) { http = try self.http(for: credential) } catch { throw .tls(error) }
            guard let upload else { return try await http.send(request) }
            return try await http.send(request, upload)
        }
    }

    /// A new certificate needs new connections.
    private func http(for credential: ClientCredential) throws(TLSError) -> HTTPClient {
        try client.withLock { client throws(TLSError) in
            guard client.certificatePEM != credential.certificatePEM else { return client.http }
            let http = try HTTPClient(credential.certifying(configuration), loops: loops)
            client.http.retire()
            client = Client(http: http, certificatePEM: credential.certificatePEM)
            return http
        }
    }
}
