extension ClusterObservation {
    /// Peers whose messages a member rejects.
    var peerFindings: [Finding] {
        members.flatMap { member in
            (member.status?.foreignPeers ?? []).map { peer in
                Finding(
                    .problem, at: member.name, "the peer \(peer) belongs to another cluster with the same CA",
                    remedy:
                        "Nodes trust both clusters. Stop the members of the wrong one, empty their data directories, "
                        + "and add them again: martlet store member add NAME")
            }
        }
    }
}
