extension ClusterObservation {
    /// Requests that a member has rejected or failed.
    var accessFindings: [Finding] {
        members.filter { $0.silence == nil }.flatMap { member in member.failures.map { finding($0, at: member.name) } }
    }

    private func finding(_ failure: MemberObservation.Failure, at member: String) -> Finding {
        switch failure {
        case .unauthenticated:
            Finding(
                .problem, at: member, "the kubeconfig's credentials are rejected",
                remedy: "Use the admin.kubeconfig in a member's data directory.")
        case .forbidden(let path):
            Finding(
                .problem, at: member,
                "this user may not get \(path)\(path == MemberClient.statusPath ? ", which names the other members" : "")",
                remedy: "Use an administrator's kubeconfig, or bind the role in examples/monitoring/doctor-role.yaml.")
        case .notFound(let path):
            Finding(
                .problem, at: member, "the server has no \(path), so it is not Martlet",
                remedy: "Select a Martlet server with --kubeconfig or --context.")
        case .unreachable(let reason), .untrusted(let reason), .unexpected(let reason):
            Finding(.problem, at: member, "a request has failed: \(reason)", remedy: "Read the server's log.")
        }
    }

    var memberFindings: [Finding] {
        let ready = members.count { $0.failedChecks?.isEmpty == true }
        let findings = quorumFindings + peerFindings + members.flatMap { presence(of: $0) + readiness(of: $0) }
        return findings.orOK(ready == 0 ? nil : "\(ready) \(ready == members.count ? "ready" : "known to be ready")")
    }

    private var hasQuorum: Bool { members.contains(where: \.confirmsReads) }

    private var quorumFindings: [Finding] {
        let voters = members.filter { $0.listed.role == .leader || $0.listed.role == .voter }
        guard !voters.isEmpty, !hasQuorum, members.contains(where: { $0.isolation != nil }) else {
            guard voters.count == 2 else { return [] }
            return [
                Finding(.note, "two voters tolerate no failure", remedy: "Add a third: martlet store member add NAME")
            ]
        }
        let responding = voters.count { $0.silence == nil }
        let needed = voters.count / 2 + 1
        let remedy =
            responding >= needed
            ? "Check the network between the peer addresses that martlet store status shows, and the members' disks."
            : "Start the other members. They may be serving behind a partition: use martlet store recover only if they "
                + "are permanently lost."
        let counts = "\(responding) of \(voters.count) voters reached, \(needed) needed"
        return [Finding(.problem, "no quorum is visible from here: \(counts)", remedy: remedy)]
    }

    private func presence(of member: MemberObservation) -> [Finding] {
        guard let silence = member.silence else {
            guard member.listed.role == .learner else { return [] }
            return [Finding(.note, at: member.name, "a learner, which votes when it has caught up")]
        }
        guard members.count > 1 else {
            var remedy = "Start the server, or use another member's kubeconfig. A starting member waits for quorum."
            if case .untrusted = member.failures.first {
                remedy =
                    "Check the certificates and the clocks, and compare the kubeconfig with the server's admin.kubeconfig."
            }
            return [Finding(.problem, "cannot connect to \(member.name): \(silence)", remedy: remedy)]
        }
        if hasQuorum, member.listed.isHeard == true {
            return [
                Finding(
                    .unknown, at: member.name, "running, but not checked: \(silence)",
                    remedy: "Run martlet doctor on its machine, with its admin.kubeconfig.")
            ]
        }
        let replacement =
            member.listed.role != nil && hasQuorum ? " If it is lost, replace it (docs/operations.md)." : ""
        return [
            Finding(
                .problem, at: member.name, "unreachable: \(silence)",
                remedy: "Start it, or check its network.\(replacement)")
        ]
    }

    private func readiness(of member: MemberObservation) -> [Finding] {
        var findings: [Finding] = []
        if let isolation = member.isolation {
            let remedy =
                member.isOnEtcd
                ? "Check etcd (etcdctl endpoint status) and the network to it."
                : hasQuorum ? "The others are serving. Check this member's peer network and disk." : "Restore quorum."
            findings.append(Finding(.problem, at: member.name, "cut off: \(isolation)", remedy: remedy))
        }
        // Other checks report these.
        let covered =
            ["etcd", "etcd-readiness", "storage-space"] + (member.listed.keyProblem == nil ? [] : ["member-keys"])
        let reasons = Set((member.failedChecks ?? [:]).filter { !covered.contains($0.key) }.values)
        findings += reasons.sorted().map {
            Finding(.problem, at: member.name, "not ready: \($0)", remedy: "Read the server's log.")
        }
        if member.metrics?.isPositive("martlet_store_damage_found_total") == true {
            findings.append(
                Finding(
                    .problem, at: member.name, "the store's log is damaged",
                    remedy: "Check the disk. The server's log names the file and the repair."))
        }
        return findings
    }
}
