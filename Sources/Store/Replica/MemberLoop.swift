package import Raft
package import StoreCore

/// What a member does besides consensus and its log: how it starts among others, rejoins when its log is damaged
/// or differs, fetches a snapshot, and hands leadership over when its disk fails.
///
/// The server and the simulated clusters run the same loop. Each passes frames and ticks to it, and then performs
/// its actions in order. The loop has no files, threads, sockets or clocks.
package struct MemberLoop: Sendable {
    package enum Action: Sendable {
        /// Send a frame to the member at this address. It may be lost.
        case send(MemberFrame, to: MemberID, at: String)
        /// Write the identity file and its copy, then call ``identityWritten(_:)``.
        case writeIdentity(IdentityFile)
        /// Remove what an earlier damage has left under other names.
        case removeDamagedLogs
        /// The member has a new ID and no log: start it again. This process says nothing more.
        case restart(RestartReason)
        /// The cluster has removed this member: stop for good.
        case stop
        /// Another copy of this data directory has the member's ID: stop for good.
        case stopAsCopy
        /// Stop, and leave the directory as it is.
        case halt(HaltReason)
        /// Stop with this error.
        case fail(StoreError)
        /// The disk was full, and may have space again: try to make the next segment.
        case retryDisk
        /// Send the list of the segments that there are to fetch.
        case sendParts(to: MemberID)
        /// Send a piece of a segment.
        case sendChunk(SnapshotPart, offset: Int, to: MemberID)
        /// Find out which parts are on disk already, then call ``fetchSnapshot(from:whole:_:)``.
        case findParts(MemberID)
        /// Create, write, keep or discard a file of the snapshot that is being fetched, then call
        /// ``completed(_:_:)``. To install parts, call ``fetchedLog(of:_:_:)``.
        case snapshot(SnapshotReceiver.Action)
        case reportDamage(file: String, LogDamage, DamageRemedy)
        /// The member has rejoined too often to do so again. It continues as long as it can.
        case reportFatal(StoreError)
        /// - successor: The ID with which this member rejoins, if it is the one that differs.
        case reportDifference(StateFinding, successor: MemberID?)
        case reportRejoin(outgoing: MemberID, RejoinRequest)
        /// A member is at another address than the log says. The leader has this recorded.
        case reportMove(MemberID, from: ClusterMembers.Address, to: String)
        /// A follower lacks entries that it has acknowledged.
        case reportLostEntries(MemberID)
        /// A member comes from another restore of the same backup, and is ignored.
        case reportOtherRestore(MemberID)
    }

    package enum HaltReason: Sendable, Equatable {
        /// This member was about to found a cluster, but a peer has started in another one.
        case clusterExists
        /// The leader has another entry at this index than the one that is committed here.
        case otherHistory(leader: MemberID, LogIndex)
        /// The leader comes from another restore of the same backup.
        case otherRestore(leader: MemberID)
    }

    package enum RestartReason: Sendable { case damaged, differs, lost }

    package enum DamageRemedy: Sendable {
        case rejoin(MemberID)
        case none
        /// The member has rejoined so many times without a complete clean check of its log.
        case anotherDisk(rejoins: Int)
    }

    /// What follows once the identity file is on disk.
    enum AfterWrite: Sendable {
        case participate, requestRejoin, nothing, stop, stopAsCopy
        case state(to: MemberID, at: String)
        case restart(RestartReason)
    }

    let id: MemberID
    /// Where this member is; nil in a store of one member. If its settings do not say it, what the log says.
    let me: ClusterMembers.Address?
    private let fileName: @Sendable (UInt32) -> String
    private var random: SplitMix
    package private(set) var actions: [Action] = []

    package internal(set) var identity: IdentityFile
    /// For the write that is under way, and for the next one.
    private var writing: [AfterWrite] = []
    private var waiting: [AfterWrite] = []

    /// Whether the member takes part in consensus. An initial member first waits for the others.
    package private(set) var isParticipating: Bool
    /// Whether the member says nothing more: it restarts, or stops.
    package private(set) var isEnding = false
    /// Whether the member belonged to the cluster at the last tick.
    private var wasMember = false
    var bootstrap: ClusterBootstrap
    var rejoin = RejoinState()
    var receiver: SnapshotReceiver?
    var addresses: MemberAddresses
    var move: PendingMove?
    /// Those that have been reported.
    var membersOfOtherRestores: Set<MemberID> = []
    /// Ticks until the addresses of members that have moved are proposed again.
    private var ticksUntilMoves = 0
    /// Ticks after which a question about a snapshot is asked again.
    let snapshotTicksMax: Int
    private var isDiskFull = false
    /// Ticks until a full disk is tried again, and until it is a reason to transfer leadership again.
    private var ticksUntilDiskRetry = 0
    private var ticksUntilTransfer = 0
    /// Ticks for which the log has had no space.
    private var ticksWithoutSpace = 0
    /// Ticks since a write began, and how many were synced before.
    private var ticksWriting = (count: 0, synced: 0)

    /// - Parameters:
    ///   - me: Its address is empty if the settings do not say it.
    ///   - configured: The addresses of initial members by name, from the settings of this start.
    ///   - foundsWithAll: Whether a majority of the initial members is not enough to found the cluster.
    ///   - seed: For new member IDs; another one at each start.
    ///   - snapshotTicksMax: After so many ticks a question about a snapshot is asked again.
    ///   - fileName: Returns the name of a segment's file, for reports.
    package init(
        _ identity: IdentityFile, at me: ClusterMembers.Address?, configured: [String: String] = [:],
        foundsWithAll: Bool = false, _ replica: borrowing Replica, seed: UInt64, snapshotTicksMax: Int = 30,
        fileName: @escaping @Sendable (UInt32) -> String
    ) {
        let logged = replica.members.addresses[replica.id]
        self.me = me.map { $0.peer.isEmpty ? logged ?? $0 : $0 }
        (id, self.identity, self.fileName) = (replica.id, identity, fileName)
        self.snapshotTicksMax = snapshotTicksMax
        random = SplitMix(seed: seed)
        isParticipating = identity.log == .begun
        addresses = MemberAddresses(initialMembers: identity.initialMembers, configured: configured)
        bootstrap = ClusterBootstrap(
            of: replica.id, in: identity.initialMembers.membership, incarnation: identity.incarnation,
            incarnations: identity.incarnations, hasBegun: identity.log == .begun, needsAll: foundsWithAll)
        resumeRejoin(replica)
        beginMove(replica)
    }

    package mutating func removeActions() -> [Action] {
        defer { actions = [] }
        return actions
    }

    mutating func perform(_ action: Action) { actions.append(action) }

    /// Whether a tick changes nothing here but counters.
    package var isIdle: Bool {
        !isEnding && isParticipating && writing.isEmpty && !rejoin.hasFound && rejoin.request == nil
            && receiver == nil && !isDiskFull && move == nil
    }

    /// Whether a snapshot is being fetched.
    package var isFetching: Bool { receiver != nil }

    mutating func newMemberID() -> MemberID { MemberID(max(1, random.next())) }

    // MARK: Time

    /// One tick of the clock.
    ///
    /// - Parameter hasSpace: Whether the log has space for what a tick may add. Consensus stands still without it.
    package mutating func tick(
        hasSpace: Bool, isDiskFull: Bool, _ replica: inout Replica, _ core: inout StoreState,
        _ effects: inout ReplicaEffects
    ) {
        guard isParticipating else { return tickBootstrap(replica) }
        requestMove(replica)
        guard !isWaitingForMove else { return }
        tickDisk(hasSpace: hasSpace, isFull: isDiskFull, &replica)
        if hasSpace {
            replica.tick(&core, &effects)
            handleFindings(replica, &effects)
        }
        guard !isEnding else { return }
        tickSnapshot(replica)
        tickRejoin(&replica, &core, &effects)
        tickMoves(&replica, &core, &effects)
        tickRemoval(replica)
        if !isEnding { tickTransfer(&replica, &core, &effects) }
    }

    /// Has the cluster record the new addresses of members that have moved. A message of theirs, or this member's own
    /// settings, say where they are.
    private mutating func tickMoves(_ replica: inout Replica, _ core: inout StoreState, _ effects: inout ReplicaEffects)
    {
        addresses.tick(replica.members)
        ticksUntilMoves = max(0, ticksUntilMoves - 1)
        guard let me, replica.raft.isLeader, ticksUntilMoves == 0 else { return }
        let known = replica.members.addresses
        var moved = addresses.moved(in: replica.members, id, at: me.peer)
        // A member that began alone is in the log without a name or an address.
        if known[id] == nil, !me.peer.isEmpty, replica.isAlone { moved[id] = me }
        guard !moved.isEmpty else { return }
        // Another change may be in progress, or this member may not know yet what is committed.
        ticksUntilMoves = replica.raft.configuration.electionTicks
        guard replica.propose([], addresses: moved, &core, &effects) == nil else { return }
        for (member, address) in moved.sorted(by: { $0.key < $1.key }) where member != id {
            if let earlier = known[member] { perform(.reportMove(member, from: earlier, to: address.peer)) }
        }
    }

    /// A removed member would show the state of that time for ever. If it led, it has stepped down by now.
    private mutating func tickRemoval(_ replica: borrowing Replica) {
        guard replica.isMember != wasMember, !isEnding else { return }
        wasMember = replica.isMember
        if !wasMember { stopAsRemoved() }
    }

    mutating func stopAsRemoved() {
        // A member that has asked for a new ID takes that one.
        guard identity.successor == nil else { return }
        identity.log = .removed
        isEnding = true
        writeIdentity(then: .stop)
    }

    /// The directory is marked, so that a restart cannot take the original's place while that is down.
    mutating func stopAsCopy() {
        identity.log = .removed
        isEnding = true
        writeIdentity(then: .stopAsCopy)
    }

    mutating func halt(_ reason: HaltReason) {
        isEnding = true
        perform(.halt(reason))
    }

    // MARK: The disk

    private mutating func tickDisk(hasSpace: Bool, isFull: Bool, _ replica: inout Replica) {
        isDiskFull = isFull
        replica.recordDisk(of: id, isFull: isFull)
        ticksWithoutSpace = hasSpace ? 0 : ticksWithoutSpace + 1
        ticksUntilTransfer = isFull ? max(0, ticksUntilTransfer - 1) : 0
        ticksUntilDiskRetry = isFull ? max(0, ticksUntilDiskRetry - 1) : 0
        guard isFull, ticksUntilDiskRetry == 0 else { return }
        ticksUntilDiskRetry = Self.ticksBetweenRetries
        perform(.retryDisk)
    }

    /// A leader with a full disk refuses writes that another member has space for, and one whose disk takes longer
    /// than an election makes all writers wait. If no other member would do better, the transfer is tried again.
    private mutating func tickTransfer(
        _ replica: inout Replica, _ core: inout StoreState, _ effects: inout ReplicaEffects
    ) {
        let electionTicks = replica.raft.configuration.electionTicks
        if replica.writesSynced != ticksWriting.synced { ticksWriting = (0, replica.writesSynced) }
        ticksWriting.count = replica.isWriting ? ticksWriting.count + 1 : 0
        guard replica.raft.isLeader else { return }
        // It has sent no heartbeats, and cannot record the term of the next leader.
        if ticksWithoutSpace > electionTicks, !replica.isAlone { return replica.recordPause(&core, &effects) }
        let isStalled = ticksWriting.count > 0 && ticksWriting.count % electionTicks == 0
        let pending = replica.writing?.index ?? .zero
        let faster = isStalled ? replica.raft.voter(fasterThanWriteThrough: pending, ticks: ticksWriting.count) : nil
        guard faster != nil || isDiskFull && ticksUntilTransfer == 0,
            replica.transferLeadership(to: faster, &core, &effects) == nil
        else { return }
        ticksUntilTransfer = Self.electionsBetweenTransfers * electionTicks
    }

    /// A transfer that fails holds up deletes for an election timeout. A member of an earlier version does not say that
    /// its disk is full, and may transfer leadership back.
    private static let electionsBetweenTransfers = 10
    private static let ticksBetweenRetries = 10

    // MARK: Frames

    /// Space that a frame may take in the log. The edge provides it before it passes the frame.
    package func bytesNeeded(for frame: MemberFrame, _ replica: borrowing Replica) -> Int {
        switch frame {
        case .raft(let frame): Replica.bytesNeeded(for: frame.payloads)
        case .rejoin where replica.raft.isLeader: Replica.messageBytesReserved
        default: 0
        }
    }

    /// Processes a frame from another member. Returns it if it belongs to a client's request, which the edge
    /// handles.
    package mutating func receive(
        _ frame: MemberFrame, _ replica: inout Replica, _ core: inout StoreState,
        _ effects: inout ReplicaEffects
    ) -> MemberFrame? {
        let envelope = frame.envelope
        guard !isEnding else { return nil }
        guard envelope.cluster == replica.members.cluster else {
            receive(ofAnotherCluster: frame, replica)
            return nil
        }
        if case .bootstrap(_, let statement) = frame {
            receive(statement, envelope, replica)
            return nil
        }
        guard isParticipating else {
            if case .raft(let frame) = frame { bootstrap.recordContact(of: envelope.from, at: frame.address) }
            return nil
        }
        if case .move(_, let message) = frame {
            receive(message, envelope, &replica)
            return nil
        }
        guard !isWaitingForMove else { return nil }
        if case .raft(let frame) = frame, !acceptRestores(of: frame) { return nil }
        if rejoin.hasRejoined(by: envelope, replica) {
            restart(.damaged, replica)
            return nil
        }
        if case .rejoin(_, let request) = frame, envelope.to == .anyMember || envelope.to == id {
            receive(request, envelope, &replica, &core, &effects)
            return nil
        }
        guard envelope.to == id else {
            guard case .raft(let frame) = frame, frame.message.isFromLeader else { return nil }
            recordFormerID(envelope.to, replica)
            if !frame.address.isEmpty { rejoin.leaderOfFormerID = (envelope.from, frame.address) }
            return nil
        }
        switch frame {
        case .raft(let frame): receive(raft: frame, &replica, &core, &effects)
        case .snapshot(_, let message): receive(message, from: envelope.from, replica)
        case .rejoin, .bootstrap, .move: break
        case .proposal, .answer, .membershipRequest, .membershipResponse: return frame
        }
        return nil
    }

    private mutating func receive(
        raft frame: PeerFrame, _ replica: inout Replica, _ core: inout StoreState, _ effects: inout ReplicaEffects
    ) {
        let sender = frame.message.from
        if !frame.address.isEmpty, tellIfRemoved(frame, replica) || !acceptAddress(of: frame, replica) { return }
        if sender != id { replica.recordDisk(of: sender, isFull: frame.isDiskFull) }
        let acknowledged = replica.acknowledged(ifRejecting: frame.message)
        let faultCount = effects.faults.count
        replica.receive(
            frame.message, payloads: frame.payloads, checksumMessage: frame.checksumMessage,
            newestKind: frame.newestKind, &core, &effects)
        if effects.faults.count > faultCount, case .otherHistory(let index) = effects.faults[faultCount].fault {
            return halt(.otherHistory(leader: sender, index))
        }
        if let acknowledged, replica.acknowledged(ifRejecting: frame.message) ?? acknowledged < acknowledged {
            perform(.reportLostEntries(sender))
        }
        handleFindings(replica, &effects)
    }

    /// The frame that carries a message, and where it goes. Nil if the receiver's address is unknown, or if another
    /// leader has replaced entries of the message since: then it is of no use.
    package mutating func frame(
        for message: RaftMessage, _ replica: borrowing Replica, _ files: some SegmentFiles
    ) throws(StoreError) -> (frame: PeerFrame, address: String)? {
        guard let me, let address = address(of: message.to, replica) else { return nil }
        let found: [EntryPayload]?
        do throws(StoreError) { found = try replica.payloads(of: message, files) } catch {
            guard case .damaged = error else { throw error }
            handleDamage(error, replica)
            return nil  // Frames may be lost.
        }
        guard let payloads = found else { return nil }
        var frame = PeerFrame(cluster: replica.members.cluster, message: message, payloads: payloads)
        if frame.introduces { frame.address = me.peer }
        frame.isDiskFull = isDiskFull
        frame.restores = identity.restores
        frame.checksumMessage = replica.checksumMessage(for: message)
        return (frame, address)
    }

    package func envelope(to member: MemberID, _ replica: borrowing Replica) -> MemberFrame.Envelope {
        MemberFrame.Envelope(cluster: replica.members.cluster, from: id, to: member)
    }

    /// Nil if it is unknown.
    package func address(of member: MemberID, _ replica: borrowing Replica) -> String? {
        me == nil ? nil : addresses.address(of: member, in: replica.members)
    }

    /// A member is about to be removed, and has to hear that this is committed.
    package mutating func recordLeaving(_ member: MemberID, _ replica: borrowing Replica) {
        addresses.recordLeaving(member, of: replica.members)
    }

    mutating func send(_ frame: MemberFrame, _ replica: borrowing Replica) {
        let member = frame.envelope.to
        guard let address = address(of: member, replica) else { return }
        perform(.send(frame, to: member, at: address))
    }

    // MARK: Identity

    /// Has the identity file written. If a write is under way, the next one follows it.
    mutating func writeIdentity(then next: AfterWrite) {
        waiting.append(next)
        if writing.isEmpty { beginWriting() }
    }

    private mutating func beginWriting() {
        (writing, waiting) = (waiting, [])
        perform(.writeIdentity(identity))
    }

    var isWritingIdentity: Bool { !writing.isEmpty }

    /// The identity file and its copy are on disk.
    package mutating func identityWritten(_ replica: borrowing Replica) {
        let done = writing
        writing = []
        if !waiting.isEmpty { beginWriting() }
        for next in done {
            switch next {
            case .restart(let reason): perform(.restart(reason))
            case .stop: perform(.stop)
            case .stopAsCopy: perform(.stopAsCopy)
            case _ where isEnding: break
            case .participate: isParticipating = true
            case .requestRejoin: resumeRejoin(replica)
            case .state(let member, let address): state(to: member, at: address, replica)
            case .nothing: break
            }
        }
    }

    /// Gives up this member ID. The directory belongs to the new one from now on.
    mutating func restart(_ reason: RestartReason, _ replica: borrowing Replica) {
        guard !isEnding else { return }
        isEnding = true
        receiver = nil
        let contacts = replica.contacts(without: identity.successor)
            .merging(bootstrap.contacts) { known, _ in known }
        identity = identity.abandoningMemberID(for: newMemberID(), contacts: contacts)
        perform(.removeDamagedLogs)
        writeIdentity(then: .restart(reason))
    }

    /// Another log takes the place of this one: this process says nothing more.
    package mutating func end() { isEnding = true }

    /// The name of a file, for a report. An error that knows no files names the segment.
    func reportedName(_ file: String) -> String {
        guard file.hasPrefix("segment "), let sequence = UInt32(file.dropFirst("segment ".count)) else {
            return file
        }
        return fileName(sequence)
    }
}
