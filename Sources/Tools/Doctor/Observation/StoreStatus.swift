import Wire

/// One server's view of the cluster, from /martlet/store/status.
struct StoreStatus: Sendable {
    struct Member: Sendable {
        var id: String = ""
        var name: String = ""
        var url: String?
        /// The version with its commit.
        var build: String?
        /// Nil for a single server, and on etcd.
        var role: Role?
        /// Whether the cluster hears from this member; nil if that is not known.
        var isHeard: Bool?
        /// Why its keys contradict those of the others, with the remedy.
        var keyProblem: String?
    }

    enum Role: String { case leader, voter, learner }

    /// The ID of the responding server.
    let me: String?
    let members: [Member]
    /// One sentence for each shared setting that differs.
    let differences: [String]
    /// One sentence for each member that is too old for this server.
    let versionProblems: [String]
    /// Peers that have this cluster's CA and belong to another cluster.
    let foreignPeers: [String]

    private static let membersMax: Int = 64

    init(_ json: Value) {
        let servers = json.items("servers").prefix(Self.membersMax)
        let peers = json.items("members").prefix(Self.membersMax)
        me = json.text("me") ?? servers.first { $0.flag("self") == true }?.text("id")
        differences = json.items("differences").compactMap { $0.text("message") }
        versionProblems = json.items("versionProblems").prefix(Self.membersMax).compactMap { $0.text("message") }
        foreignPeers = json.items("foreignPeers").prefix(Self.membersMax).compactMap {
            $0.asString
        }
        members = (peers.isEmpty ? servers : peers).map { entry in
            let server = servers.first { $0.text("id") == entry.text("id") } ?? .null
            var member = Member(id: entry.text("id") ?? "", name: entry.text("name") ?? server.text("name") ?? "")
            member.url = server.text("api")
            member.build = server.text("version").map { Phrase.build($0, commit: server.text("commit") ?? "") }
            member.keyProblem = server.text("problem")
            if peers.isEmpty {
                member.isHeard = server.text("state") == "running"
            } else {
                member.role = entry.flag("leader") == true ? .leader : entry.flag("voter") == true ? .voter : .learner
                member.isHeard = entry.flag("heard")
            }
            return member
        }
    }

    var lacksLeader: Bool { members.contains { $0.role != nil } && !members.contains { $0.role == .leader } }
}
