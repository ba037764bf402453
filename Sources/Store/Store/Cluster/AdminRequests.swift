internal import Raft
internal import Replica
internal import StoreCore

/// Requests of operators that a follower has forwarded to the leader, until the response arrives.
struct AdminRequests {
    typealias ResponseHandler = @Sendable (MembershipResponse) -> Void

    private var asked: [UInt64: (answer: ResponseHandler, deadline: ContinuousClock.Instant)] = [:]
    private var nextNumber = UInt64.random(in: 1...1 << 62)
    private static let askedMax = 1_024

    /// Returns the number of the question; nil if too many wait.
    mutating func add(_ answer: @escaping ResponseHandler) -> UInt64? {
        guard asked.count < Self.askedMax else { return nil }
        nextNumber += 1
        asked[nextNumber] = (answer, ContinuousClock.now + Forwarding.timeout)
        return nextNumber
    }

    mutating func remove(_ number: UInt64) -> ResponseHandler? { asked.removeValue(forKey: number)?.answer }

    mutating func removeExpired(now: ContinuousClock.Instant) -> [ResponseHandler] {
        let expired = asked.filter { $0.value.deadline <= now }
        for number in expired.keys { asked[number] = nil }
        return expired.values.map(\.answer)
    }

    mutating func removeAll() -> [ResponseHandler] {
        defer { asked = [:] }
        return asked.values.map(\.answer)
    }
}

extension LogAppender {
    /// Does it if this member leads, else asks the one that does.
    mutating func receive(
        _ request: MembershipRequest, _ answer: @escaping AdminRequests.ResponseHandler
    ) throws(StoreError) {
        guard let leader = replica.raft.leader, leader != replica.id, cluster != nil else {
            return try execute(request, answer)
        }
        guard let number = cluster?.adminRequests.add(answer) else {
            return answer(MembershipResponse(.busy, in: replica.members))
        }
        send(.membershipRequest(envelope(to: leader), number: number, request))
    }

    /// Another member asks.
    mutating func receive(_ request: MembershipRequest, number: UInt64, from member: MemberID) throws(StoreError) {
        guard let address = address(of: member), let send = cluster?.options.send else { return }
        let envelope = envelope(to: member)
        try execute(request) { answer in
            let frame = MemberFrame.membershipResponse(envelope, number: number, answer)
            send(frame.encoded(), member.number, address)
        }
    }

    private mutating func execute(
        _ request: MembershipRequest, _ answer: @escaping AdminRequests.ResponseHandler
    ) throws(StoreError) {
        // The progress report needs no space in the log.
        if request != .progress, try !reserveMessageSpace() { return answer(.full) }
        var addresses: [MemberID: ClusterMembers.Address] = [:]
        if let me = cluster?.options.me, !me.peerAddress.isEmpty {
            addresses[replica.id] = .init(name: me.name, peer: me.peerAddress)
        }
        let change: MembershipChange
        switch request {
        case .addLearner(let member, let address):
            // The member that asked may not know it yet.
            let members = replica.members
            if let other = members.member(like: address).flatMap({ members.addresses[$0] }) {
                return answer(.refused("there is a member \(other.name) at \(other.peer)"))
            }
            addresses[member] = address
            change = .addLearner(member)
        case .promote(let member): change = .promote(member)
        case .remove(let member):
            loop.recordLeaving(member, replica)
            change = .remove(member)
        case .transfer(let target):
            if replica.raft.isLeader, target == replica.id { return answer(.granted) }
            return call { replica, core, effects in
                let refusal = replica.transferLeadership(to: target, &core, &effects)
                answer(MembershipResponse(refusal, in: replica.members))
            }
        case .progress:
            guard replica.raft.isLeader else {
                return answer(MembershipResponse(.notLeader(leader: nil), in: replica.members))
            }
            return answer(.progress(replica.members.progress(of: replica.raft.followers, last: replica.last.index)))
        }
        call { replica, core, effects in
            let refusal = replica.propose([change], addresses: addresses, &core, &effects)
            answer(MembershipResponse(refusal, in: replica.members))
        }
    }
}

extension MembershipResponse {
    static let closed = MembershipResponse.refused("the store is closed")
    static let full = MembershipResponse.refused("the disk of the member that would do it is full")
    static let missing = MembershipResponse.refused(
        "the leader has not answered: see `martlet store status` whether it has been done")

    /// - Parameters:
    ///   - refusal: Nil if the request is granted.
    ///   - members: Whose names the sentence has.
    init(_ refusal: RaftRefusal?, in members: ClusterMembers) {
        guard let refusal else {
            self = .granted
            return
        }
        func name(_ id: MemberID) -> String { members.addresses[id]?.name ?? "\(id)" }
        let sentence =
            switch refusal {
            case .notLeader: "there is no leader at the moment: try again"
            case .transferring: "leadership is being handed over: try again"
            case .busy: "too much is not committed yet: try again"
            case .notReady: "the leader has just been elected: try again"
            case .changeInProgress: "another change of members is under way: try again"
            case .alreadyMember(let id): "\(name(id)) is a member already"
            case .notMember(let id): "\(name(id)) is no member"
            case .notLearner(let id): "\(name(id)) is not a learner, so it cannot be promoted"
            case .notVoter(let id): "\(name(id)) is not a voter"
            case .tooManyMembers(let max): "a cluster has at most \(max) members"
            case .learnerBehind(let id, let entries):
                """
                \(name(id)) lacks \(entries) entries, or has not been heard of: wait until it has \
                caught up
                """
            case .noVoterLeft: "a cluster needs a voter"
            case .quorumAtRisk:
                "too few of the voters to come have been heard of lately: start or remove unreachable members, and try again"
            case .cannotLead(let id): "\(name(id)) cannot lead: it has to be a voter"
            case .diskFull(let id): "\(name(id)) cannot lead while its disk is full: make space, or name another member"
            }
        switch refusal {
        case .notLeader, .transferring, .busy, .notReady, .changeInProgress, .quorumAtRisk: self = .notNow(sentence)
        default: self = .refused(sentence)
        }
    }
}

extension ClusterMembers {
    /// How far each member is, as the leader knows.
    func progress(of followers: [FollowerStatus], last: LogIndex) -> [MemberProgress] {
        membership.members.map { id in
            let follower = followers.first { $0.id == id }
            return MemberProgress(
                member: id, entriesBehind: last.number - min(last, follower?.matched ?? last).number,
                isHeard: follower.map { $0.isActive && !$0.isUnreachable } ?? true)
        }
    }
}
