internal import Raft
internal import StoreCore

// An initial member waits until it knows that the cluster has not started without it: see ``ClusterBootstrap``.

extension MemberLoop {
    mutating func tickBootstrap(_ replica: borrowing Replica) {
        // What was decided is not said before it is on disk.
        guard !bootstrap.hasBegun else { return }
        follow(bootstrap.tick(), replica)
    }

    /// Another initial member says how far it is.
    mutating func receive(
        _ statement: BootstrapStatement, _ envelope: MemberFrame.Envelope, _ replica: borrowing Replica
    ) {
        // The other member asks again.
        guard isParticipating == bootstrap.hasBegun, !isWritingIdentity else { return }
        let recorded: [MemberID: UInt64] = bootstrap.incarnations
        let (verdict, answers) = bootstrap.receive(statement, from: envelope.from, isFresh: replica.isFresh)
        let answer: AfterWrite = answers ? .state(to: envelope.from, at: statement.address) : .nothing
        if isParticipating, recorded != bootstrap.incarnations {
            identity.incarnations = bootstrap.incarnations
            return writeIdentity(then: answer)
        }
        if answers { state(to: envelope.from, at: statement.address, replica) }
        follow(verdict, replica)
    }

    /// Peers have certificates of one CA, so a member must not found a cluster beside one that has started: nodes would
    /// trust both. A started member tells that to a founder.
    mutating func receive(ofAnotherCluster frame: MemberFrame, _ replica: borrowing Replica) {
        guard case .bootstrap(_, let theirs) = frame, !theirs.hasBegun else {
            if !bootstrap.hasBegun { halt(.clusterExists) }
            return
        }
        guard isParticipating, let me else { return }
        let statement = bootstrap.statement(to: frame.envelope.from, address: me.peer)
        send(.bootstrap(envelope(to: .anyMember, replica), statement), at: theirs.address, replica)
    }

    private mutating func follow(_ verdict: ClusterBootstrap.Verdict, _ replica: borrowing Replica) {
        switch verdict {
        case .wait: break
        case .ask:
            let known = identity.initialMembers.addresses.merging(bootstrap.contacts) { first, _ in first }
            for (member, address) in known.sorted(by: { $0.key < $1.key }) where member != id {
                state(to: member, at: address.peer, replica)
            }
        case .begin:
            // From now on, a missing log is a lost one.
            (identity.log, identity.incarnations) = (.begun, bootstrap.incarnations)
            writeIdentity(then: .participate)
        case .lost(let number):
            // The others have started with another disk of this member, whose log is gone.
            let lost = StoreError.damaged(file: "segment 1", LogDamage(offset: 0, reason: .emptyStart))
            guard reportDamage(lost, replica), canRejoin(replica) else { return }
            if number != id { identity.replaced = [number] }
            restart(.lost, replica)
        }
    }

    /// Sends another member this one's statement.
    mutating func state(to member: MemberID, at address: String, _ replica: borrowing Replica) {
        guard let me else { return }
        let statement = bootstrap.statement(
            to: member, address: me.peer, number: isParticipating ? replica.number(at: address) : nil)
        perform(.send(.bootstrap(envelope(to: .anyMember, replica), statement), to: member, at: address))
    }
}
