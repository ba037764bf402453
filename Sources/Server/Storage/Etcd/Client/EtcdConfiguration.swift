import Encodings
public import Transport

/// Where an etcd is, and how it knows the client.
public struct EtcdConfiguration: Sendable {
    /// The members' addresses for clients. The next one is asked if one does not answer.
    public var endpoints: [EtcdEndpoint]
    /// The CAs and the client's certificate, for endpoints with TLS. Called for each connection, so that renewed files
    /// are used.
    public var tls: @Sendable () throws(HTTPClientError) -> ClientTLSConfiguration
    /// For an etcd that has users with passwords.
    public var login: (user: String, password: String)?
    /// For one request.
    public var requestTimeout = Duration.seconds(5)

    public init(
        endpoints: [EtcdEndpoint], login: (user: String, password: String)? = nil,
        tls: @escaping @Sendable () throws(HTTPClientError) -> ClientTLSConfiguration
    ) {
        precondition(!endpoints.isEmpty, "an etcd has an address")
        (self.endpoints, self.login, self.tls) = (endpoints, login, tls)
    }
}

/// The address of a member: `https://10.0.0.1:2379`.
public struct EtcdEndpoint: Equatable, Sendable, CustomStringConvertible {
    public var host: String
    public var port: Int
    public var isSecure: Bool

    /// Of a Unix domain socket; nil for TCP.
    public var socketPath: String?

    /// Nil for anything but an address with http, https, unix or unixs.
    public init?(_ text: String) {
        if let scheme = ["unix:", "unixs:"].first(where: text.hasPrefix) {
            let path = String(text.dropFirst(scheme.count).trimmingPrefix("//"))
            guard !path.isEmpty else { return nil }
            host = "localhost"
            port = 0
            isSecure = scheme == "unixs:"
            socketPath = path
            return
        }
        guard let url = WebURL(lenient: text), ["http", "https"].contains(url.scheme), url.target == "/",
            let server = url.server(defaultPort: 2379)
        else { return nil }
        host = server.host
        port = server.port
        isSecure = url.scheme == "https"
    }

    public var description: String {
        if let socketPath { return "\(isSecure ? "unixs" : "unix")://\(socketPath)" }
        return "\(isSecure ? "https" : "http")://\(host.contains(":") ? "[\(host)]" : host):\(port)"
    }
}
