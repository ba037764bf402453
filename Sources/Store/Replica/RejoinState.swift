package import Raft
package import StoreCore

// A member whose log is damaged rejoins with a new member ID. While it can continue, it first asks the others to add
// the new ID, so that they remain enough. If it cannot continue, it asks with the new ID.

/// How damage has been dealt with so far.
package struct RejoinState: Sendable {
    /// Where damage was found. Each location is reported once.
    private var locations: Set<Location> = []
    /// What the others are asked for, until they have done it.
    package private(set) var request: RejoinRequest?
    /// The last leader that wrote to an earlier ID of this member. All others that this one knows may have left.
    var leaderOfFormerID: (member: MemberID, address: String)?
    private var ticksUntilAsking = 0
    /// Whether the leader has been asked since all were.
    private var hasAskedLeader = false
    /// How often leadership has been handed over in vain.
    private var handOvers = 0

    private struct Location: Hashable {
        var file: String
        var offset: Int
    }

    /// What is to be done about the request now.
    package enum Step: Sendable, Equatable {
        case wait
        /// The next leader is asked. If no other member can lead, this is tried again.
        case handOver
        case ask(leader: MemberID, RejoinRequest)
        /// No other member takes over leadership, as the entries that they lack are damaged here. The others are
        /// enough: the one with the most complete log is to lead, and this member gives up its ID.
        case abandonMemberID
        /// Any member passes it on to the leader.
        case askAll(RejoinRequest)
    }

    private static let locationsMax = 1024
    /// Between two requests.
    private static let waitTicksMax = 10
    private static let handOversMax = 4

    package init() {}

    package var hasFound: Bool { !locations.isEmpty }

    /// Records where damage was found. Returns whether it is new.
    package mutating func recordDamage(file: String, offset: Int) -> Bool {
        guard locations.count < Self.locationsMax else { return false }
        return locations.insert(.init(file: file, offset: offset)).inserted
    }

    /// Continues with a request that was begun before a restart, or begins the one that the identity file names.
    ///
    /// - Parameter me: Where it is, if its log does not say so.
    package mutating func resume(
        _ identity: IdentityFile, _ replica: borrowing Replica, at me: ClusterMembers.Address
    ) {
        let address = replica.members.addresses[replica.id] ?? me
        if let successor = identity.successor {
            makeRequest(for: successor, at: address, replacing: [replica.id] + identity.replaced)
        } else if !identity.replaced.isEmpty, !replica.isMember {
            makeRequest(for: replica.id, at: address, replacing: identity.replaced)
        }
    }

    private mutating func makeRequest(
        for number: MemberID, at address: ClusterMembers.Address, replacing replaced: [MemberID]
    ) {
        request = RejoinRequest(member: number, name: address.name, address: address.peer, replaced: replaced)
        ticksUntilAsking = 0
    }

    /// Whether the member has to choose its next ID, as no request is under way.
    package func needsRequest(_ replica: borrowing Replica) -> Bool {
        request == nil || request?.member == replica.id
    }

    /// The request has been granted, if it was that of the number that the member has.
    package mutating func updateMembership(_ replica: borrowing Replica) {
        if request?.member == replica.id, replica.isMember { request = nil }
    }

    /// One tick of the clock.
    package mutating func tick(_ replica: borrowing Replica) -> Step {
        guard let request else { return .wait }
        ticksUntilAsking -= 1
        guard ticksUntilAsking < 0 else { return .wait }
        ticksUntilAsking = Self.waitTicksMax
        guard !replica.raft.isLeader else {
            handOvers += 1
            return handOvers > Self.handOversMax && replica.raft.hasQuorumWithoutLeader ? .abandonMemberID : .handOver
        }
        handOvers = 0
        // The known leader may have been deposed: the one that accepted this member, before that was committed, is the
        // last that it got messages from.
        guard let leader = replica.raft.leader, !hasAskedLeader else {
            hasAskedLeader = false
            return .askAll(request)
        }
        hasAskedLeader = true
        return .ask(leader: leader, request)
    }

    /// Whether another member uses the requested ID for this one: then the request was granted.
    package func hasRejoined(by envelope: MemberFrame.Envelope, _ replica: borrowing Replica) -> Bool {
        guard let request, request.member != replica.id else { return false }
        return envelope.to == request.member || replica.members.membership.contains(request.member)
    }
}

/// What becomes of another member's request for another number.
package enum RejoinResponse: Sendable, Equatable {
    case none
    case passOn(leader: MemberID)
    /// This member leads. It asks again after a refusal.
    case propose(outgoing: MemberID, [MembershipChange], [MemberID: ClusterMembers.Address])
}

extension Replica {
    package func answer(to request: RejoinRequest, _ envelope: MemberFrame.Envelope) -> RejoinResponse {
        guard let outgoing = request.outgoing(in: members), outgoing != id else { return .none }
        guard raft.isLeader else {
            guard envelope.to == .anyMember, let leader = raft.leader else { return .none }
            return .passOn(leader: leader)
        }
        let address = ClusterMembers.Address(name: request.name, peer: request.address)
        return .propose(
            outgoing: outgoing, [.remove(outgoing), .addLearner(request.member)], [request.member: address])
    }

    /// The ID that the cluster has for the member at an address. Nil if this member cannot be sure: it has just
    /// rejoined, or has no leader and may lack the newest membership.
    package func number(at address: String) -> MemberID? {
        guard members.membership.isVoter(id), isFresh || raft.leader != nil else { return nil }
        return members.addresses.filter { $0.value.peer == address }.keys.min()
    }

    /// Whether others are there, and enough, to let this member in again.
    package func canRejoin(_ identity: IdentityFile) -> Bool {
        identity.mayRejoin && members.membership.canSpare(id)
            && members.addresses.keys.contains { $0 != id }
    }

    /// Where the others are, for the number to come.
    package func contacts(without successor: MemberID?) -> [MemberID: ClusterMembers.Address] {
        members.addresses.filter { $0.key != id && $0.key != successor }
    }
}
