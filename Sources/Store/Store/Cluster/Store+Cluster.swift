internal import Raft
internal import Replica
public import StoreCore
internal import Synchronization

// A store of several members. Each member reads what it has; writes find the leader by themselves.

extension Store {
    /// Processes a frame that another member has sent.
    ///
    /// - Parameter sender: What the member is called that the connection has proven to be there.
    public func receive(frame: [UInt8], from sender: String = "") {
        writer.receive(Inbox.Frame(bytes: frame, sender: sender))
    }

    /// What was sent to a member may be lost: it is sent again.
    public func reportUnreachable(_ member: UInt64) {
        // If the queue is full, the next response to a heartbeat has the same information.
        _ = writer.call(.unreachable(MemberID(member)))
    }

    /// Returns once this member has everything that was committed anywhere when the call was made:
    /// what is read after it is no older.
    ///
    /// - Throws: ``StoreError/noLeader`` if no leader confirms within five seconds; `.overloaded`, `.closed`.
    /// - Complexity: Nothing while there is one voter, at that member; else a round of messages, which
    ///   all that wait share.
    public func confirmNewest() async throws(StoreError) {
        if let upstream { return try await upstream.confirmNewest() }
        guard isClustered, !shared.state.withLock({ $0.isNewest }) else { return }
        let deadline = ContinuousClock.now + Forwarding.timeout
        while true {
            do throws(StoreError) {
                _ = try await decision { completion in
                    if !self.writer.call(.read(completion)) { completion(.failure(.overloaded)) }
                }
                return
            } catch .noLeader where ContinuousClock.now < deadline {
                continue  // The leader that was asked is gone: another one may know.
            }
        }
    }

    /// Whether this member decides proposals, as far as it knows. Its own reads are most likely as
    /// new as any, but for what its disk has not written yet while those of others have.
    public var isDeciding: Bool {
        !isClustered || upstream != nil || shared.state.withLock { $0.status.map { $0.leader == $0.me } ?? false }
    }

    /// Why the store that this one is a copy of does not answer; nil if it does, or if there is none.
    public var upstreamProblem: String? { upstream?.problem }

    /// How things stand with this member; nil for a store of one member. How far the others are is
    /// in it if this one leads.
    public var memberStatus: MemberStatus? {
        let (snapshot, revision, logBytes) = shared.state.withLock { ($0.status, $0.durable, $0.segments.totalBytes) }
        return snapshot?.status(revision: revision, logBytes: logBytes)
    }

    /// ``memberStatus`` with the leader's knowledge of the members, if the leader answers within five seconds.
    public func requestStatus() async -> MemberStatus? {
        guard isClustered, upstream == nil else { return nil }
        let answer = await response(to: .progress)
        var status = memberStatus
        if case .progress(let progress) = answer { status?.members.setProgress(progress) }
        return status
    }

    /// Changes who belongs to the cluster. Returns when the change is under way; it is done once
    /// ``memberStatus`` shows it.
    ///
    /// - Throws: ``MemberChangeRefusal``.
    public func change(_ change: MemberChange) async throws(MemberChangeRefusal) {
        let request: MembershipRequest =
            switch change {
            case .addLearner(let number, let member):
                .addLearner(MemberID(number), .init(name: member.name, peer: member.peerAddress))
            case .promote(let number): .promote(MemberID(number))
            case .remove(let number): .remove(MemberID(number))
            }
        try await perform(request)
    }

    /// Places found so far at which the log's files hold something else than was written to them.
    public var damageFound: Int { shared.damageFound.load(ordering: .relaxed) }

    /// How often this member has found that members hold different things at one revision.
    public var differencesFound: Int { shared.differencesFound.load(ordering: .relaxed) }

    /// Bytes of the log's files that have been read through in search of damage.
    public var scrubbedBytes: Int { shared.scrubbedBytes.load(ordering: .relaxed) }

    /// Hands leadership to a member, or to the one with the most complete log.
    ///
    /// - Throws: ``MemberChangeRefusal``.
    public func transferLeadership(to member: UInt64? = nil) async throws(MemberChangeRefusal) {
        try await perform(.transfer(to: member.map { MemberID($0) }))
    }

    private func perform(_ request: MembershipRequest) async throws(MemberChangeRefusal) {
        switch await response(to: request) {
        case .refused(let sentence): throw MemberChangeRefusal(description: sentence, isTemporary: false)
        case .notNow(let sentence): throw MemberChangeRefusal(description: sentence, isTemporary: true)
        case .granted, .progress: break
        }
    }

    private func response(to request: MembershipRequest) async -> MembershipResponse {
        await withCheckedContinuation { continuation in
            if !writer.call(.membershipRequest(request) { continuation.resume(returning: $0) }) {
                continuation.resume(returning: .closed)
            }
        }
    }
}
