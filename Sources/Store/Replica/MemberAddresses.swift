package import Raft
package import StoreCore

/// The addresses of members, from the log and from their own messages.
///
/// A member whose log is behind may know others only from its contacts, or from the sender's address in a message. A
/// member that has moved is found by its messages until the log has its new address.
package struct MemberAddresses: Sendable {
    /// What a member's own message said.
    private struct Introduction {
        var address: String
        /// The address that the log had then.
        var logged: String?
    }

    /// Addresses that members have sent, and that are not in this one's log yet.
    private var introduced: [MemberID: Introduction] = [:]
    private let contacts: [MemberID: ClusterMembers.Address]
    /// Addresses by name, from the settings of this start.
    let configured: [String: String]

    private static let introducedMax = 64

    /// - Parameters:
    ///   - initialMembers: The members that this one knew when it started.
    ///   - configured: Addresses by name, from the settings of this start. All members may have moved.
    package init(initialMembers: ClusterMembers, configured: [String: String] = [:]) {
        (contacts, self.configured) = (initialMembers.addresses, configured)
    }

    /// One tick of the clock. Addresses that the log has changed since they were introduced are outdated.
    package mutating func tick(_ members: ClusterMembers) {
        guard !introduced.isEmpty else { return }
        introduced = introduced.filter { member, introduction in
            members.addresses[member].map { $0.peer == introduction.logged } ?? true
        }
    }

    /// A member's message says where it is.
    package mutating func record(_ member: MemberID, at address: String, in members: ClusterMembers) {
        let logged = members.addresses[member]?.peer
        guard logged != address else {
            introduced[member] = nil
            return
        }
        if introduced.count >= Self.introducedMax { introduced.removeAll() }
        introduced[member] = Introduction(address: address, logged: logged)
    }

    /// A member is about to be removed. It has to learn that this is committed, when its address is no longer in the
    /// log.
    package mutating func recordLeaving(_ member: MemberID, of members: ClusterMembers) {
        guard let known = address(of: member, in: members) else { return }
        if introduced.count >= Self.introducedMax { introduced.removeAll() }
        introduced[member] = Introduction(address: known, logged: members.addresses[member]?.peer)
    }

    /// Nil if it is unknown, or belongs to another member by now.
    package func address(of member: MemberID, in members: ClusterMembers) -> String? {
        guard let logged = members.addresses[member] else {
            return introduced[member]?.address ?? contacts[member]?.peer
        }
        guard let address = members.address(toReach: member) else { return nil }
        if let introduction = introduced[member], introduction.logged == logged.peer { return introduction.address }
        // Another member has moved to where this one was. A removed one does not count: this one replaces it there.
        let isTaken = introduced.contains { other, introduction in
            guard other != member, let loggedOther = members.addresses[other]?.peer else { return false }
            return introduction.address == address && introduction.logged != address
                && introduction.logged == loggedOther
        }
        return isTaken ? nil : address
    }

    /// Every address at which a member may be, sorted.
    package func all(in members: ClusterMembers) -> [String] {
        var all = Set(configured.values)
        all.formUnion(members.addresses.values.map(\.peer))
        all.formUnion(introduced.values.map(\.address))
        return all.subtracting([""]).sorted()
    }

    /// The members that have moved, with addresses that the log can have: no other member is at one of them.
    ///
    /// - Parameter own: Where this member is; empty if its settings do not say it.
    package func moved(in members: ClusterMembers, _ id: MemberID, at own: String) -> [MemberID: ClusterMembers.Address]
    {
        var moved: [MemberID: ClusterMembers.Address] = [:]
        for (member, known) in members.addresses where members.membership.contains(member) {
            let address = member == id ? own : introduced[member]?.address ?? ""
            if !address.isEmpty, address != known.peer { moved[member] = .init(name: known.name, peer: address) }
        }
        while !moved.isEmpty {
            var count: [String: Int] = [:]
            for (member, known) in members.addresses { count[moved[member]?.peer ?? known.peer, default: 0] += 1 }
            let free = moved.filter { count[$0.value.peer] == 1 }
            guard free.count < moved.count else { break }
            moved = free
        }
        return moved
    }
}

extension ClusterMembers {
    /// The address for frames to a member. Nil if there is none, or if another member has it: the same one with its
    /// next ID.
    fileprivate func address(toReach member: MemberID) -> String? {
        guard let address = addresses[member] else { return nil }
        guard membership.isJoint, !membership.voters.contains(member) else { return address.peer }
        let isReplaced = addresses.contains { other, otherAddress in
            other != member && otherAddress == address && !membership.outgoingVoters.contains(other)
        }
        return isReplaced ? nil : address.peer
    }
}
