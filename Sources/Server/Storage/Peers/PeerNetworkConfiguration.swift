/// Address, certificates and limits of a member's peer network.
public struct PeerNetworkConfiguration: Sendable {
    /// An IP address or a name.
    public var host: String
    /// 0 lets the system choose a free port.
    public var port: Int
    /// The member's certificate and key in PEM, from `CertificateAuthority.issueMember`.
    public var certificatePEM: [UInt8]
    public var keyPEM: [UInt8]
    /// The cluster's own CA in PEM. Certificates of other CAs are refused.
    public var authorityPEM: [UInt8]
    public var limits: PeerLimits
    /// Admits new members; nil refuses all of them.
    public var joinServer: JoinServer?
    /// Called with events for operators, on the network's thread.
    public var onNotice: @Sendable (PeerNotice) -> Void
    /// Called on the network's thread when a client connects as a member, whether or not it proves to be one.
    public var onContact: @Sendable () -> Void = {}

    public init(
        host: String, port: Int, certificatePEM: [UInt8], keyPEM: [UInt8], authorityPEM: [UInt8],
        limits: PeerLimits = PeerLimits(), joinServer: JoinServer? = nil,
        onNotice: @escaping @Sendable (PeerNotice) -> Void = { _ in }
    ) {
        (self.host, self.port) = (host, port)
        (self.certificatePEM, self.keyPEM) = (certificatePEM, keyPEM)
        self.authorityPEM = authorityPEM
        (self.limits, self.joinServer, self.onNotice) = (limits, joinServer, onNotice)
    }
}

/// Limits that apply to every member.
public struct PeerLimits: Sendable {
    /// Bytes of a frame. A larger one is not sent; the connection to a peer that sends one is closed.
    public var frameBytesMax = 64 * 1_048_576
    /// Frames queued for a member, and their bytes, without those being written.
    public var framesWaitingMax = 16_384
    public var bytesWaitingMax = 128 * 1_048_576
    /// Members that have a queue at a time.
    public var membersMax = 64
    /// Incoming connections at a time; further ones are closed immediately.
    public var connectionsMax = 64
    /// From the first packet until the peer is authenticated.
    public var connectTimeout = Duration.seconds(2)
    /// Longest time between two keepalives from each side of a connection.
    public var signInterval = Duration.seconds(1)
    /// A connection that receives nothing for this long is closed.
    public var silenceMax = Duration.seconds(3)
    /// First delay between two attempts to connect. It doubles after each attempt.
    public var reconnectDelayMin = Duration.milliseconds(50)
    public var reconnectDelayMax = Duration.seconds(1)
    /// Failed attempts after which a member is not tried any more, if nothing was to be sent to it meanwhile.
    public var idleAttemptsMax = 30
    /// Time limit for the admission of a new member.
    public var joinTimeout = Duration.seconds(30)
    /// Shortest time between two notices of one kind about one address.
    public var noticeInterval = Duration.seconds(10)

    public init() {}
}

/// Counters since the network was created.
public struct PeerCounts: Equatable, Sendable {
    public var framesSent = 0
    public var bytesSent = 0
    public var framesReceived = 0
    public var bytesReceived = 0
    /// Frames dropped because the queue was full, because they were too large, or because their connection
    /// broke.
    public var framesDropped = 0

    public init() {}
}
