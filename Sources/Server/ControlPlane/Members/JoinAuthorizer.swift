import Joining
import Store

/// Decides which holders of a token may join the cluster.
struct JoinAuthorizer {
    let plan: ClusterPlan
    let store: Store

    /// What the holder of a token receives.
    enum Decision: Equatable {
        /// The CA and keys only. It is an initial or existing member, and receives all other data from the
        /// others.
        case secrets
        /// The CA and keys, and the number under which it was added earlier.
        case learner(UInt64)
        /// The CA and keys, and a new number. It must be added as a learner.
        case newLearner
    }

    /// Decides from the current members of the cluster.
    ///
    /// The token of a cluster's first start remains valid while members are started with it, so that a member
    /// that has lost its disk can return. It admits neither additional members nor removed ones.
    ///
    /// - Parameters:
    ///   - token: Nil for the token of the first start.
    ///   - members: Nil before the cluster has started.
    static func decide(
        on request: JoinRequest, by token: IssuedToken?, plan: ClusterPlan,
        members: [MemberStatus.Member]?
    ) throws(JoinRefusal) -> Decision {
        let name = request.name
        let known = members?.first { $0.name == name }
        if case .new(let cluster) = plan.start, let founder = cluster[name],
            known != nil || members == nil, token == nil || known?.isVoter != false
        {
            let address = known?.peerAddress ?? founder.address.description
            guard request.address == address else {
                throw .never("\(name) is at \(address), not at \(request.address)")
            }
            return .secrets
        }
        guard token != nil else {
            throw .never(
                "the token of the cluster's first start is for its first members that were not "
                    + "removed: make one for \(name) (martlet store member add \(name))")
        }
        guard InitialCluster.isName(name), PeerAddress(request.address) != nil else {
            throw .never("the new member has to say where others find it: give it --peer-listen")
        }
        guard members != nil else { throw .notNow("the member is starting") }
        guard let known else { return .newLearner }
        guard known.peerAddress == request.address else {
            throw .never(
                "there is a member \(name) at \(known.peerAddress): choose another name, or remove it "
                    + "(martlet store member remove \(name))")
        }
        // A voter without its disk may have voted in the current term, and could vote again.
        guard !known.isVoter else {
            throw .never(
                "there is a member \(name) already: if it was lost, remove it first (martlet store "
                    + "member remove \(name))")
        }
        return .learner(known.number)
    }

    /// Adds a new member as a learner.
    ///
    /// - Returns: Its ``JoinDetails``; empty if it receives only the cluster's secrets.
    func admit(_ request: JoinRequest, by token: IssuedToken?) async throws(JoinRefusal) -> [UInt8] {
        let decision = try Self.decide(on: request, by: token, plan: plan, members: store.memberStatus?.members)
        guard decision != .secrets else { return [] }
        let number: UInt64
        if case .learner(let known) = decision {
            number = known
        } else {
            number = .random(in: 1 ... .max)
            do throws(MemberChangeRefusal) {
                try await store.change(
                    .addLearner(number, .init(name: request.name, peerAddress: request.address)))
            } catch {
                throw .notNow("\(error)")
            }
        }
        // Another leader could discard the addition, and the new member would wait for ever.
        guard let status = await store.status(includingCommitted: number) else {
            throw .notNow("a majority has not confirmed the new member yet")
        }
        let contacts = status.members.filter { $0.number != number }.map {
            ($0.number, ClusterOptions.InitialMember(name: $0.name, peerAddress: $0.peerAddress))
        }
        return JoinDetails(
            cluster: status.cluster, member: number,
            contacts: Dictionary(contacts) { first, _ in first }
        ).text
    }
}
