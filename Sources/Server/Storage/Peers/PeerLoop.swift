import Joining
import NIOCore
import NIOPosix
import PKI
import Transport

/// The organization in the certificates of members.
let memberOrganization = CertificateAuthority.memberOrganization

/// All connections between this member and others. Uses one event loop, and so one thread.
final class PeerLoop: @unchecked Sendable {
    /// Length of the kernel's queue of connections that are not accepted yet.
    private static let backlog: Int32 = 128
    private static let ticksPerSign: Int64 = 2

    let eventLoop: any EventLoop
    let limits: PeerLimits
    let outboxes: Outboxes
    let clientTLS: TLSContext
    let receive: @Sendable (_ frame: [UInt8], _ sender: String) -> Void
    let unreachable: @Sendable (UInt64) -> Void
    let onContact: @Sendable () -> Void
    let joinServer: JoinServer?
    /// SHA-256 of this member's certificate.
    let fingerprint: [UInt8]
    private let serverTLS: TLSContext
    private let host: String
    private let port: Int
    private let onNotice: @Sendable (PeerNotice) -> Void
    // The following properties are used on the loop's thread only.
    private var filter: NoticeFilter
    private var outgoing: [UInt64: OutgoingPeerConnection] = [:]
    private var incoming: [ObjectIdentifier: IncomingPeerConnection] = [:]
    private var listener: (any Channel)?
    private var ticks: RepeatedTask?
    private var isShutDown = false
    /// Operations that complete on the loop. The loop must run until they have.
    private var unfinishedCount = 0
    private var whenFinished: (() -> Void)?

    init(
        _ configuration: PeerNetworkConfiguration, eventLoop: any EventLoop,
        receive: @escaping @Sendable (_ frame: [UInt8], _ sender: String) -> Void,
        unreachable: @escaping @Sendable (UInt64) -> Void
    ) throws {
        let tls = TLSConfiguration(
            certificateChainPEM: configuration.certificatePEM,
            privateKeyPEM: configuration.keyPEM, clientCAsPEM: configuration.authorityPEM)
        serverTLS = try TLSContext.member(tls)
        clientTLS = try TLSContext.client(ofMembersOf: tls)
        fingerprint = SHA256.digest(try Certificate(pem: configuration.certificatePEM).der())
        self.eventLoop = eventLoop
        outboxes = Outboxes(limits: configuration.limits)
        (self.receive, self.unreachable) = (receive, unreachable)
        (host, port, limits) = (configuration.host, configuration.port, configuration.limits)
        (joinServer, onNotice) = (configuration.joinServer, configuration.onNotice)
        onContact = configuration.onContact
        filter = NoticeFilter(interval: configuration.limits.noticeInterval)
    }

    func listen(_ group: MultiThreadedEventLoopGroup) async throws -> PeerAddress {
        let notices = ServerNotices { [onNotice] in onNotice(.listener($0)) }
        let connectionsMax = limits.connectionsMax
        let channel = try await ServerBootstrap(group: group)
            .serverChannelOption(.backlog, value: Self.backlog)
            .serverChannelOption(.socketOption(.so_reuseaddr), value: 1)
            .serverChannelInitializer { channel in
                channel.eventLoop.makeCompletedFuture {
                    try channel.pipeline.syncOperations.addHandler(
                        AcceptLimiter(connectionsMax: connectionsMax, notices: notices))
                }
            }
            .childChannelInitializer { channel in
                channel.eventLoop.makeCompletedFuture {
                    do { try self.setUp(channel) } catch let error as IOError {
                        notices.post(.connectionDropped(reason: ListenError(error).reason))
                        throw error
                    }
                }
            }
            .bind(host: host, port: port).get()
        eventLoop.execute {
            self.listener = channel
            if self.isShutDown { channel.close(promise: nil) }
        }
        return PeerAddress(
            host: channel.localAddress?.ipAddress ?? host,
            port: channel.localAddress?.port ?? port)
    }

    private func setUp(_ channel: any Channel) throws {
        try channel.syncOptions?.setOption(.tcpOption(.tcp_nodelay), value: 1)
        let connection = IncomingPeerConnection(loop: self)
        let frames = FrameChannel(
            tls: try TLSSession(serverTLS), startsHandshake: false, owner: connection)
        try channel.pipeline.syncOperations.addHandler(frames)
        admit(connection, frames)
    }

    private func admit(_ connection: IncomingPeerConnection, _ channel: FrameChannel) {
        guard !isShutDown else { return channel.close() }
        incoming[ObjectIdentifier(channel)] = connection
        connection.begin(channel)
        startTicking()
    }

    func remove(_ channel: FrameChannel) {
        incoming.removeValue(forKey: ObjectIdentifier(channel))
    }

    func report(_ notice: PeerNotice) {
        if filter.shouldReport(notice, now: .now) { onNotice(notice) }
    }

    // MARK: Sending

    /// Ends the attempts to reach a member until there is a frame for it.
    func forget(_ member: UInt64) { outboxes.remove(member) { wake() } }

    func wake() {
        eventLoop.execute { self.processOutboxes() }
    }

    private func processOutboxes() {
        if let members = outboxes.changedRoutes(), !isShutDown { arrange(members) }
        for connection in outgoing.values { connection.pump() }
    }

    private func arrange(_ members: [UInt64: Outboxes.Route]) {
        for (member, connection) in outgoing where members[member] != connection.route {
            outgoing.removeValue(forKey: member)
            connection.close()
        }
        for (member, route) in members where outgoing[member] == nil {
            let connection = OutgoingPeerConnection(to: member, by: route, loop: self)
            outgoing[member] = connection
            connection.connect()
        }
        startTicking()
    }

    // MARK: Time

    private func startTicking() {
        guard ticks == nil, !isShutDown else { return }
        let interval = TimeAmount(limits.signInterval / Int(Self.ticksPerSign))
        ticks = eventLoop.scheduleRepeatedTask(initialDelay: interval, delay: interval) { _ in
            self.tick()
        }
    }

    private func tick() {
        let now = NIODeadline.now()
        for connection in Array(outgoing.values) { connection.tick(now: now) }
        for connection in Array(incoming.values) { connection.tick(now: now) }
        guard outgoing.isEmpty && incoming.isEmpty else { return }
        ticks?.cancel()
        ticks = nil
    }

    // MARK: Ending

    /// Records the start of an operation that will call ``finish()`` on the loop.
    func begin() { unfinishedCount += 1 }

    func finish() {
        unfinishedCount -= 1
        if unfinishedCount == 0, let whenFinished {
            self.whenFinished = nil
            whenFinished()
        }
    }

    func shutDown() async {
        await withCheckedContinuation { continuation in
            eventLoop.execute { self.closeAll { continuation.resume() } }
        }
    }

    private func closeAll(_ done: @escaping () -> Void) {
        processOutboxes()
        isShutDown = true
        whenFinished = done
        begin()
        ticks?.cancel()
        ticks = nil
        listener?.close(promise: nil)
        for connection in outgoing.values { connection.close() }
        for connection in incoming.values { connection.close() }
        outgoing = [:]
        finish()
    }
}
