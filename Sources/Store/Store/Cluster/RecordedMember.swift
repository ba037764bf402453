internal import Raft
internal import StoreCore

/// What a log records about its own member.
package struct RecordedMember: Sendable, Equatable {
    /// Empty if the member has always run alone, or has not received the cluster's log yet.
    package var name: String
    package var peerAddress: String
    /// The names of the other members, sorted. Empty only if this member can decide alone.
    package var others: [String]
}

extension RecordedMember {
    init(_ id: MemberID, in members: ClusterMembers) {
        // A member that is joining may know only its contacts.
        let ids = members.membership.members.isEmpty ? Array(members.addresses.keys) : members.membership.members
        self.init(
            name: members.addresses[id]?.name ?? "", peerAddress: members.addresses[id]?.peer ?? "",
            others: ids.filter { $0 != id }.map { members.addresses[$0]?.name ?? "\($0)" }.sorted())
    }
}
