extension ClusterObservation {
    var versionFindings: [Finding] {
        let older = "an older build that reports no version"
        let known = members.filter { $0.build != nil || $0.metrics?["martlet_store_full"] != nil || isOlder($0) }
        let builds = Dictionary(grouping: known) { $0.build ?? older }
        guard let only = builds.keys.first else { return [] }
        guard builds.count > 1 else {
            return [only == older ? Finding(.unknown, older, remedy: "Upgrade Martlet.") : Finding(.ok, only)]
        }
        let groups = builds.map { "\($0.key) on \($0.value.map(\.name).joined(separator: ", "))" }.sorted()
        return [
            Finding(
                .problem, "the members run different builds: \(groups.joined(separator: "; "))",
                remedy: "Finish the upgrade, one member at a time (docs/operations.md).")
        ]
    }

    /// Whether a running member has not published its build, although others have.
    private func isOlder(_ member: MemberObservation) -> Bool {
        member.build == nil && member.listed.isHeard == true && members.contains { $0.listed.build != nil }
    }

    var settingFindings: [Finding] {
        let conflicts = members.compactMap { member in member.listed.keyProblem.map { problem($0, at: member.name) } }
        let differences = members.flatMap { $0.status?.differences ?? [] }.map { problem($0, at: nil) }
        let compared = members.count { $0.listed.build != nil && $0.listed.isHeard == true }
        let isAlone = members.count == 1 && members[0].status != nil
        return (conflicts + differences + ignoredSettings).orOK(
            isAlone
                ? "a single member" : compared > 1 ? "\(compared) members have the same keys and shared settings" : nil)
    }

    private var ignoredSettings: [Finding] {
        measured.flatMap { name, metrics in
            metrics.all("martlet_settings_ignored").map {
                Finding(
                    .problem, at: name, "\($0["file"]): \($0["problem"])",
                    remedy: "Correct the file. Restart the server if it does not read the file again.")
            }
        }
    }

    /// - Parameter sentence: A server's message, which has its remedy after the last colon.
    private func problem(_ sentence: String, at member: String?) -> Finding {
        var parts = sentence.split(separator: ": ", omittingEmptySubsequences: false)
        guard let remedy = parts.popLast(), !parts.isEmpty else {
            return Finding(.problem, at: member, sentence, remedy: "Give all members the same keys and settings.")
        }
        return Finding(
            .problem, at: member, parts.joined(separator: ": "),
            remedy: "\(remedy.prefix(1).uppercased())\(remedy.dropFirst()).")
    }

    /// Findings for the members that lack a metric which all current servers have.
    func unreported(_ metric: String, _ subject: String) -> [Finding] {
        measured.filter { $0.metrics[metric] == nil }.map {
            Finding(.unknown, at: $0.name, "this build does not report \(subject)")
        }
    }
}
