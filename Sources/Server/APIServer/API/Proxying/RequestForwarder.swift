/// Sends requests on to kubelets, pods and other API servers. This module has no sockets; the module Forwarding
/// implements it.
public protocol RequestForwarder: Sendable {
    /// Returns the server's response as soon as its head has arrived. The body follows.
    func forward(_ request: ForwardedRequest) async throws(ForwardingFailure) -> APIResponse

    /// Returns the IP addresses of a host name.
    func addresses(of name: String) async throws(ForwardingFailure) -> [String]
}

/// Why there is no response, with the messages of Go's HTTP client: `dial tcp 10.0.0.1:443: connect: connection refused`.
public struct ForwardingFailure: Error, Equatable, Sendable {
    public var reason: String
    /// Whether this server had no connection left, so that the other one has not failed.
    public var isLocalLimit: Bool = false

    public init(_ reason: String) { self.reason = reason }
}

/// A server that requests are sent on to.
public struct RemoteServer: Hashable, Sendable {
    /// The identity that this server shows with a client certificate.
    public enum Identity: Hashable, Sendable { case none, kubeletClient, frontProxy }

    public struct TLS: Hashable, Sendable {
        /// The name that the server's certificate must have.
        public var name: String
        /// The CAs that may sign it.
        public var authorities: Authorities
        public var identity: Identity

        public enum Authorities: Hashable, Sendable {
            /// In PEM; empty for the system's CAs.
            case pem([UInt8])
            /// Those of the setting for kubelets.
            case kubelets
            /// The certificate is not checked.
            case any
        }

        public init(name: String, authorities: Authorities, identity: Identity) {
            (self.name, self.authorities, self.identity) = (name, authorities, identity)
        }
    }

    /// A name or an IP address, without brackets.
    public var host: String
    public var port: Int
    /// Nil for plain HTTP.
    public var tls: TLS?

    public init(host: String, port: Int, tls: TLS?) { (self.host, self.port, self.tls) = (host, port, tls) }

    /// `10.0.0.1:443`, `[::1]:443`
    public var authority: String { "\(host.contains(":") ? "[\(host)]" : host):\(port)" }
}

public struct ForwardedRequest: Sendable {
    public var server: RemoteServer
    /// `GET`, `POST`, ...
    public var method: String
    /// Path and query, escaped.
    public var target: String
    public var headers: [(name: String, value: String)] = []
    /// The client's body, or its side of a new protocol.
    public var stream: ClientStream?

    public init(_ server: RemoteServer, method: String = "GET", target: String) {
        (self.server, self.method, self.target) = (server, method, target)
    }
}

/// What follows the head of a client's request, as it arrives.
public struct ClientStream: Sendable {
    public enum Kind: Sendable, Equatable {
        /// A body with this Content-Length, if it has one.
        case body(count: Int?)
        /// The client asks to continue with another protocol: `websocket`, `SPDY/3.1`.
        case upgrade(to: String)
    }

    public var kind: Kind
    /// Returns the next bytes, and waits if there are none; nil at the end.
    public var next: @Sendable () async throws -> [UInt8]?

    public init(_ kind: Kind, next: @escaping @Sendable () async throws -> [UInt8]?) {
        (self.kind, self.next) = (kind, next)
    }

    /// Bodies up to this size are read before they are sent, so that their connections can be used again.
    public static let wholeBodyBytesMax: Int = 1_048_576

    /// The most bytes of a body that are in memory at a time.
    var heldBytes: Int {
        if case .body(let count) = kind { min(count ?? .max, Self.wholeBodyBytesMax) } else { 0 }
    }

    var isUpgrade: Bool {
        if case .upgrade = kind { true } else { false }
    }
}
