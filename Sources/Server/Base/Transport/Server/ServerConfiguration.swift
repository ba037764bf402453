/// Address, certificates and limits of a server.
public struct ServerConfiguration: Sendable {
    /// An IP address or a name.
    public var host: String
    /// 0 lets the system choose a free port.
    public var port: Int
    /// Nil serves HTTP/1.1 without TLS.
    public var tls: TLSConfiguration?
    /// Number of event loops, each with its own thread; nil for one per core.
    public var threadCount: Int?
    public var limits: ServerLimits
    /// Called with events for operators, from any thread.
    public var onNotice: @Sendable (ServerNotice) -> Void

    public init(
        host: String = "127.0.0.1", port: Int, tls: TLSConfiguration?,
        threadCount: Int? = nil, limits: ServerLimits = ServerLimits(),
        onNotice: @escaping @Sendable (ServerNotice) -> Void = { _ in }
    ) {
        self.host = host
        self.port = port
        self.tls = tls
        self.threadCount = threadCount
        self.limits = limits
        self.onNotice = onNotice
    }
}

/// The server's certificate and the trusted client CAs, all in PEM.
public struct TLSConfiguration: Sendable, Equatable {
    /// A certificate for the clients that ask for certain server names (SNI).
    public struct NamedCertificate: Sendable, Equatable {
        let chainPEM: [UInt8]
        let keyPEM: [UInt8]
        /// In lower case; `*.` matches one label. Empty for the names in the certificate.
        let names: [String]

        public init(chainPEM: [UInt8], keyPEM: [UInt8], names: [String]) {
            self.chainPEM = chainPEM
            self.keyPEM = keyPEM
            self.names = names
        }
    }

    /// The first one that matches is used.
    public var named: [NamedCertificate]
    /// The server's certificate, then the intermediate ones.
    public var certificateChainPEM: [UInt8]
    public var privateKeyPEM: [UInt8]
    /// Certificates of client CAs. If empty, the server requests no client certificate.
    public var clientCAsPEM: [UInt8]
    /// Certificates of the CAs of front proxies. They need client CAs beside them.
    public var proxyCAsPEM: [UInt8]
    public var policy: TLSPolicy

    public init(
        certificateChainPEM: [UInt8], privateKeyPEM: [UInt8],
        clientCAsPEM: [UInt8] = [], proxyCAsPEM: [UInt8] = [], named: [NamedCertificate] = [],
        policy: TLSPolicy = TLSPolicy()
    ) {
        self.policy = policy
        self.proxyCAsPEM = proxyCAsPEM
        self.named = named
        self.certificateChainPEM = certificateChainPEM
        self.privateKeyPEM = privateKeyPEM
        self.clientCAsPEM = clientCAsPEM
    }
}

/// Limits that apply to every client.
public struct ServerLimits: Sendable {
    /// Concurrent connections; further ones are closed immediately.
    public var connectionsMax = 20_000
    /// Request line and header fields together (HTTP/2: names and values, and 32 for each field). Larger
    /// requests get a 431. The default is kube-apiserver's.
    public var headerBytesMax = 1_048_576
    /// Names and values of a response's header, and 32 for each field. Clients refuse larger headers, so
    /// warnings and then the largest fields are removed from them.
    public var responseHeaderBytesMax = 61_440
    /// Concurrent requests on one HTTP/2 connection, as in Go's server.
    public var streamsPerConnectionMax = 250
    /// Flow-control window for one HTTP/2 request body; kube-apiserver's.
    public var streamWindowBytes = 262_144
    /// Flow-control window for all bodies of an HTTP/2 connection, until it is claimed. It then
    /// has room for the windows of all its streams, so that no unread body blocks another.
    public var connectionWindowBytes = 1_048_576
    /// Buffered bytes of an HTTP/1.1 body or of pipelined requests.
    public var requestBytesWaitingMax = 262_144
    /// Bytes of an unread body that are discarded after the response, so that the connection can be reused.
    public var bodyDiscardBytesMax = 262_144
    /// High-water mark of a streamed response: above it, `ResponseWriter.write` waits.
    public var responseBytesWaitingMax = 65_536
    /// Smaller bodies are not compressed; kube-apiserver's.
    public var gzipBytesMin = 131_072
    /// HTTP/2 streams that a client may reset in a burst, and how many more each second.
    public var resetsMax = 1_000
    public var resetsPerSecond = 33
    /// For each half of a TLS handshake, without the server's own processing time.
    public var handshakeTimeout = Duration.seconds(32)
    /// From a request's first byte to the end of its head, and for the rest of a discarded body. The default is
    /// kube-apiserver's.
    public var readHeaderTimeout = Duration.seconds(32)
    /// Longest time of a connection without a request. The default is kube-apiserver's.
    public var idleTimeout = Duration.seconds(90)
    /// Longest time without progress while a client receives a response. The response's data stays in memory until
    /// then.
    public var stalledAnswerTimeout = Duration.seconds(60)
    /// The same while ``ResponseObserver/holdsScarceMemory``.
    public var scarceMemoryTimeout: Duration = .seconds(5)
    /// A client is slow once its request's body, or its reading of the response, has delayed the handler this long.
    public static let slowClientDelay: Duration = .milliseconds(250)
    /// Time for a client to read the last bytes of a connection and to close it.
    public var closeTimeout = Duration.seconds(30)

    public init() {}
}
