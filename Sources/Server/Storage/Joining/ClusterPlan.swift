/// How a member starts or joins its cluster, from the flags of `martlet serve`.
public struct ClusterPlan: Equatable, Sendable {
    public enum Start: Equatable, Sendable {
        /// A cluster of one member.
        case alone
        /// A new cluster that includes this member.
        case new(InitialCluster)
        /// A running cluster, with the address of one of its members.
        case join(PeerAddress)
    }

    /// The flags as given.
    public struct Flags: Sendable {
        public var name: String
        /// Replaces a name that `initialCluster` lacks, such as a host name that has changed.
        public var earlierName: String?
        public var peerListen: String?
        public var initialCluster: String?
        public var join: String?
        public var joinToken: String?
        /// Used if the flag is absent. Ignored where no token is needed.
        public var joinTokenFromEnvironment: String?
        public var electionMilliseconds: Int?

        public init(name: String) { self.name = name }
    }

    public static let listenDefault = "127.0.0.1:6480"
    /// An election begins within two timeouts, and a request waits five seconds for a leader.
    private static let electionMillisecondsRange = 150...2500

    public let name: String
    public let start: Start
    /// Where to listen for other members: an IP address or a name, and a port. Port 0 lets the system choose.
    public let listenHost: String
    public let listenPort: Int
    /// The secret that members share before they have the cluster's CA.
    public let token: String?
    /// Whether other members are expected. A single member listens for others only if an address was given.
    public let opensPeerPort: Bool
    /// Nil for the store's default.
    public let electionTimeout: Duration?

    /// - Throws: ``ClusterPlanError``, which names the flag.
    public init(_ flags: Flags) throws(ClusterPlanError) {
        start = try Self.start(flags)
        if case .new(let cluster) = start, cluster[flags.name] == nil, let earlier = flags.earlierName {
            name = earlier
        } else {
            name = flags.name
        }
        electionTimeout = try Self.electionTimeout(flags)
        let isAlone = start == .alone
        opensPeerPort = !isAlone || flags.peerListen != nil
        guard !opensPeerPort || InitialCluster.isName(name) else {
            throw ClusterPlanError(
                "--name",
                "takes 1 to \(InitialCluster.nameBytesMax) letters, digits, '-', '.' "
                    + "and '_', not \"\(name)\"")
        }
        var ownAddress: String?
        if case .new(let cluster) = start {
            guard let me = cluster[name] else {
                throw ClusterPlanError(
                    "--initial-cluster", "does not name this member, which --name calls \"\(name)\"")
            }
            ownAddress = me.address.description
        }
        isAddressGiven = ownAddress != nil || flags.peerListen != nil
        (listenHost, listenPort) = try Self.listen(
            flags.peerListen ?? ownAddress ?? Self.listenDefault)
        guard !isAlone || flags.joinToken == nil else {
            throw ClusterPlanError("--join-token", "goes with --join or --initial-cluster")
        }
        token = isAlone ? nil : flags.joinToken ?? flags.joinTokenFromEnvironment
        guard token.map(JoinTokens.isToken) ?? true else {
            throw ClusterPlanError(
                "--join-token",
                "takes one word of \(JoinTokens.tokenBytesMin) to "
                    + "\(JoinTokens.tokenBytesMax) letters, digits and signs")
        }
    }

    private static func electionTimeout(_ flags: Flags) throws(ClusterPlanError) -> Duration? {
        guard let milliseconds = flags.electionMilliseconds else { return nil }
        let range = electionMillisecondsRange
        guard range.contains(milliseconds) else {
            throw ClusterPlanError(
                "--election-timeout", "takes \(range.lowerBound) to \(range.upperBound) milliseconds")
        }
        return .milliseconds(milliseconds)
    }

    private static func start(_ flags: Flags) throws(ClusterPlanError) -> Start {
        switch (flags.initialCluster, flags.join) {
        case (nil, nil): return .alone
        case (let text?, nil):
            do throws(InitialClusterError) { return .new(try InitialCluster(text)) } catch {
                throw ClusterPlanError("--initial-cluster", "\(error)")
            }
        case (nil, let url?):
            guard let address = PeerAddress(url: url) else {
                throw ClusterPlanError("--join", "takes https://HOST:PORT, not \"\(url)\"")
            }
            return .join(address)
        default:
            throw ClusterPlanError(
                "--join", "is for a cluster that runs, --initial-cluster for a new one")
        }
    }

    /// Splits `10.0.0.1:6480`, `[::1]:6480` or `:6480`, which means every address.
    private static func listen(_ text: String) throws(ClusterPlanError) -> (String, Int) {
        if let port = text.hasPrefix(":") ? UInt16(text.dropFirst()) : nil {
            return ("0.0.0.0", Int(port))
        }
        if text.hasSuffix(":0"), let any = PeerAddress(text.dropLast() + "1") {
            return (any.host, 0)
        }
        guard let address = PeerAddress(text) else {
            throw ClusterPlanError("--peer-listen", "takes ADDRESS:PORT, not \"\(text)\"")
        }
        return (address.host, address.port)
    }

    /// The member that sends the cluster's CA and keys to this one, if it has none; nil if this member creates
    /// them.
    public var joinAddress: PeerAddress? {
        switch start {
        case .alone: nil
        case .new(let cluster): cluster.first.name == name ? nil : cluster.first.address
        case .join(let address): address
        }
    }

    /// The other initial members of a new cluster, in the order of the flag. Once the cluster has started, each has
    /// its CA and keys.
    public var otherFounders: [PeerAddress] {
        guard case .new(let cluster) = start else { return [] }
        return cluster.members.filter { $0.name != name }.map(\.address)
    }

    /// Whether a flag says where others reach this member.
    public let isAddressGiven: Bool

    /// The address at which others reach this member, if known: `HOST:PORT`, or empty.
    public var advertised: String {
        switch start {
        case .new(let cluster): cluster[name]?.address.description ?? ""
        case .alone, .join:
            ["0.0.0.0", "::"].contains(listenHost) || listenPort == 0
                ? ""
                : PeerAddress(host: listenHost, port: listenPort).description
        }
    }
}

/// A flag that cannot be used. The text is one sentence that begins with the flag's name.
public struct ClusterPlanError: Error, Equatable, CustomStringConvertible {
    public let flag: String
    public let problem: String

    init(_ flag: String, _ problem: String) { (self.flag, self.problem) = (flag, problem) }

    public var description: String { "\(flag) \(problem)" }
}
