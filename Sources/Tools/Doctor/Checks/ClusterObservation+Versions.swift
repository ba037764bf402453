extension ClusterObservation {
    var versionFindings: [Finding] {
        guard tooOld.isEmpty else { return tooOld }
        let builds = Dictionary(grouping: members.filter { $0.build != nil }) { $0.build ?? "" }
        guard builds.count > 1 else { return builds.keys.map { Finding(.ok, $0) } }
        let groups = builds.map { "\($0.key) on \($0.value.map(\.name).joined(separator: ", "))" }.sorted()
        return [
            Finding(
                .problem, "the members run different builds: \(groups.joined(separator: "; "))",
                remedy: "Finish the upgrade, one member at a time (docs/operations.md).")
        ]
    }

    /// The servers name the members that are too old for them. They cannot recognize one that reports no version.
    private var tooOld: [Finding] {
        let unnamed = measured.filter { $1["martlet_store_full"] != nil && $1["martlet_build_info"] == nil }
        return members.flatMap { $0.status?.versionProblems ?? [] }.map { problem($0, at: nil) }
            + unnamed.map {
                Finding(.problem, at: $0.name, "too old to report its version", remedy: "Stop it and upgrade it.")
            }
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
}
