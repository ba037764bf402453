import Synchronization

/// One request as received, before decoding.
public struct HTTPRequest: Sendable {
    public var method: HTTPMethod
    /// Path and query as sent, percent escapes included: `/api/v1/pods?limit=1`.
    public var target: String
    /// Includes `host` for HTTP/2 too, from `:authority`.
    public var headers: HTTPHeaders
    public var body: RequestBody
    public var connection: ConnectionInfo
    /// Set if the client asks to continue with another protocol on this connection.
    public var upgrade: ProtocolUpgrade?
    /// The number of writes that its connection has in flight, if it is one itself. HTTP/1.1 reports 0.
    public var concurrentWrites: Int = 0

    public init(
        method: HTTPMethod, target: String, headers: HTTPHeaders = [:],
        body: RequestBody = .empty, connection: ConnectionInfo = .local
    ) {
        self.method = method
        self.target = target
        self.headers = headers
        self.body = body
        self.connection = connection
    }
}

/// The connection of a request. Requests share one instance until the client's certificate expires or is no
/// longer trusted.
public final class ConnectionInfo: Sendable {
    public enum Version: Sendable, Equatable { case http10, http11, http2 }

    /// The certificate that the client presented in the TLS handshake.
    public enum PeerCertificate: Sendable, Equatable {
        case none
        /// Chains up to a client CA of the server.
        case verified(ClientCertificate)
        /// Not trusted; `reason` is OpenSSL's. As in kube-apiserver, the handshake succeeds and the request
        /// gets a 401.
        case unverified(reason: String)
    }

    /// `address:port`, or `local` for a request without a socket.
    public let remoteAddress: String
    public let version: Version
    public let isTLS: Bool
    public let peerCertificate: PeerCertificate
    /// The common name of the client's certificate, if that chains up to a CA of front proxies; nil for other clients.
    public let proxyName: String?
    private let kept = Mutex<(key: String?, value: any Sendable)?>(nil)
    private let attached = Mutex<(any AnyObject & Sendable)?>(nil)
    private let claimed: Atomic<Bool> = Atomic(false)

    var isClaimed: Bool { claimed.load(ordering: .relaxed) }

    /// Says that the handler counts the connection. A server that is nearly full closes others to accept new ones.
    public func claim() { claimed.store(true, ordering: .relaxed) }

    public init(
        remoteAddress: String, version: Version, isTLS: Bool,
        peerCertificate: PeerCertificate, proxyName: String? = nil
    ) {
        self.proxyName = proxyName
        self.remoteAddress = remoteAddress
        self.version = version
        self.isTLS = isTLS
        self.peerCertificate = peerCertificate
    }

    /// Returns what `make` returned for the previous request of the connection, if that had the same key.
    public func keeping<Value: Sendable>(for key: String?, _ make: () -> Value) -> Value {
        kept.withLock { kept in
            if let kept, kept.key == key, let value = kept.value as? Value { return value }
            let value = make()
            kept = (key, value)
            return value
        }
    }

    /// Returns an object that the handler keeps for as long as this one exists. `make` creates it the first time.
    public func attachment<Attachment: AnyObject & Sendable>(_ make: () -> Attachment) -> Attachment {
        attached.withLock { attached in
            if let known = attached, type(of: known) == Attachment.self {
                return unsafe unsafeDowncast(known, to: Attachment.self)
            }
            let made: Attachment = make()
            attached = made
            return made
        }
    }

    /// For requests made inside the process.
    public static let local = ConnectionInfo(
        remoteAddress: "local", version: .http11, isTLS: false, peerCertificate: .none)
}

/// The parts of a client's certificate that identify the client.
public struct ClientCertificate: Sendable, Equatable {
    /// The Kubernetes user name.
    public let commonName: String
    /// The Kubernetes groups, in the certificate's order.
    public let organizations: [String]
    /// The values of Kubernetes' attribute for the user's uid, of which a certificate has one at most.
    public let userIDs: [String]
    /// Expiry of the certificate, in seconds since 1970.
    public let notAfterSeconds: Int64
    /// SHA-256 of the certificate's DER form.
    public let fingerprint: [UInt8]

    public init(
        commonName: String, organizations: [String], userIDs: [String] = [], notAfterSeconds: Int64,
        fingerprint: [UInt8]
    ) {
        self.commonName = commonName
        self.organizations = organizations
        self.userIDs = userIDs
        self.notAfterSeconds = notAfterSeconds
        self.fingerprint = fingerprint
    }
}
