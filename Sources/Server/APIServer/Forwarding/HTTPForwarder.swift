public import API
public import Transport

/// Sends requests on to kubelets, pods and aggregated API servers over HTTP/1.1.
public final class HTTPForwarder: RequestForwarder {
    /// A client certificate and its key, in PEM.
    public struct Identity: Sendable {
        public var certificateChainPEM: [UInt8]
        public var privateKeyPEM: [UInt8]

        public init(certificateChainPEM: [UInt8], privateKeyPEM: [UInt8]) {
            (self.certificateChainPEM, self.privateKeyPEM) = (certificateChainPEM, privateKeyPEM)
        }
    }

    private static let connectTimeout = Duration.seconds(30)

    private let identities: [RemoteServer.Identity: Identity]
    private let kubeletAuthoritiesPEM: [UInt8]
    private let egress: (any TunnelProxy)?
    private let clients = HTTPClientPool<RemoteServer>()

    /// - Parameters:
    ///   - kubeletAuthoritiesPEM: The CAs of kubelets' certificates. If empty, these are not checked, as in
    ///     kube-apiserver.
    ///   - egress: The proxy to the cluster's network; nil for direct connections.
    public init(
        identities: [RemoteServer.Identity: Identity], kubeletAuthoritiesPEM: [UInt8],
        egress: (any TunnelProxy)? = nil
    ) {
        (self.identities, self.kubeletAuthoritiesPEM, self.egress) = (identities, kubeletAuthoritiesPEM, egress)
    }

    public func forward(_ request: ForwardedRequest) async throws(ForwardingFailure) -> APIResponse {
        let server = request.server
        let client: HTTPClient
        do throws(TLSError) { client = try clients.client(of: server) { configuration(for: server) } } catch {
            throw ForwardingFailure("\(error)")
        }
        var outgoing = HTTPClientRequest(HTTPMethod(request.method), request.target)
        // The client's request has a deadline, unless it is a stream. Its end cancels this one.
        outgoing.timeout = nil
        for (name, value) in request.headers { outgoing.headers.add(name, value) }
        do throws(HTTPClientError) {
            return APIResponse(try await Self.send(outgoing, request.stream, client))
        } catch {
            var failure = ForwardingFailure(
                error.text(host: server.host, port: server.port, name: server.tls?.name ?? server.host))
            failure.isLocalLimit = error == .tooManyConnections
            throw failure
        }
    }

    public func addresses(of name: String) async throws(ForwardingFailure) -> [String] {
        do throws(HTTPClientError) { return try await HostName.addresses(of: name) } catch {
            throw ForwardingFailure("lookup \(name): \(error)")
        }
    }

    private func configuration(for server: RemoteServer) -> HTTPClientConfiguration {
        var configuration = HTTPClientConfiguration(host: server.host, port: server.port, tls: nil)
        configuration.connectTimeout = Self.connectTimeout
        configuration.tunnelProxy = egress
        guard let tls = server.tls else { return configuration }
        let identity = identities[tls.identity]
        var clientTLS = ClientTLSConfiguration(
            serverCAsPEM: [], certificateChainPEM: identity?.certificateChainPEM ?? [],
            privateKeyPEM: identity?.privateKeyPEM ?? [], serverName: tls.name)
        switch tls.authorities {
        case .pem(let pem): clientTLS.serverCAsPEM = pem
        case .kubelets:
            clientTLS.serverCAsPEM = kubeletAuthoritiesPEM
            clientTLS.verifiesServer = !kubeletAuthoritiesPEM.isEmpty
        case .any: clientTLS.verifiesServer = false
        }
        configuration.tls = clientTLS
        return configuration
    }

    private static func send(
        _ request: HTTPClientRequest, _ stream: ClientStream?, _ client: HTTPClient
    ) async throws(HTTPClientError) -> HTTPClientResponse {
        guard let stream else { return try await client.send(request) }
        let next = { @Sendable () async throws(RequestBodyError) -> [UInt8]? in
            do { return try await stream.next() } catch { throw .disconnected }
        }
        switch stream.kind {
        case .upgrade(let name): return try await client.send(request, HTTPClientUpload(.upgrade(to: name), next: next))
        case .body(let count?) where count <= ClientStream.wholeBodyBytesMax:
            var whole = request
            do throws(RequestBodyError) {
                while let bytes = try await next() { whole.body += bytes }
            } catch { throw .cancelled }
            return try await client.send(whole)
        case .body(let count):
            let framing = count.map(HTTPClientUpload.Framing.count) ?? .chunked
            return try await client.send(request, HTTPClientUpload(framing, next: next))
        }
    }
}

extension APIResponse {
    fileprivate init(_ response: HTTPClientResponse) {
        let body = response.body
        let isTunnel = response.status == 101
        self.init(
            status: response.status, contentType: response.headers["content-type"] ?? "",
            headers: response.headers.filter { $0.name != "content-type" },
            body: .stream { writer in
                do {
                    while let bytes = try await body.next() { try await writer.write(bytes) }
                } catch let error as RequestBodyError {
                    // Either side may end a tunnel at any time.
                    guard isTunnel else { throw error }
                }
            })
        (isCompressible, isForwarded) = (false, true)
    }
}
