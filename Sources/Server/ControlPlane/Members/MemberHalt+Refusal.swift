import Store

extension MemberHalt {
    /// - Parameter member: The name of this member.
    func refusal(member: String) -> StartRefusal {
        switch self {
        case .clusterExists:
            .flag(
                "--initial-cluster would create an empty cluster, but a peer already serves a cluster with this CA: "
                    + StartRefusal.joinRemedy(member: member))
        case .otherHistory(let leader, let index):
            .file(
                "this member has acknowledged writes (from entry \(index)) that the leader \(leader) lacks, as after a "
                    + "member was reverted to an old disk image: keep this data directory, and see \"Reverted disks\" in "
                    + "docs/operations.md")
        case .otherRestore(let leader):
            .file(
                "this member comes from another restore than the leader \(leader): to join that cluster, "
                    + StartRefusal.joinRemedy(member: member))
        }
    }
}

extension StartRefusal {
    static func joinRemedy(member: String) -> String {
        "remove \(member) there if it is listed (martlet store member remove \(member)), empty this data directory, and "
            + "use the flags that martlet store member add \(member) prints"
    }
}
